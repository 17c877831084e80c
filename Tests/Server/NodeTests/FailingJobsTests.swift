import API
import Node
import Services
import Testing

@Test func `a job is a problem from a minute after its first failure until it succeeds`() {
    let jobs = FailingJobs()
    let start = ContinuousClock.now
    let leaderJobs = ["retention": JobRunner.Failure(reason: "no lock", since: start + .seconds(30))]
    func details(at seconds: Int) -> [String] {
        jobs.problems(with: leaderJobs, now: start + .seconds(seconds)).map(\.detail)
    }
    #expect(jobs.record("files can't be purged", reason: "no room", now: start))
    #expect(!jobs.record("files can't be purged", reason: "no room", now: start + .seconds(20)))
    #expect(jobs.record("files can't be purged", reason: "no disk", now: start + .seconds(40)))
    #expect(details(at: 59).isEmpty)
    #expect(details(at: 60) == ["files can't be purged, for 1 minute now: no disk"])
    jobs.record("files can't be purged", reason: nil)
    #expect(details(at: 150) == ["the job retention fails, for 2 minutes now: no lock"])
}
