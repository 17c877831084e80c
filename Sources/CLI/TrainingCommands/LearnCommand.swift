import API
import ArgumentParser
import Basics
import ClientCommands
import Detection
import Foundation
import Glibc
import Ledger
import Training

/// One step of a cluster's own training. Nodes start it: as a process of its own it can't take memory from them, and it
/// gets only the processor time that nobody else wants.
struct LearnCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "learn",
        abstract: "Train on a node's payments, or compare the model in the shadow. Nodes run this by themselves.",
        discussion: """
            Prints what to do next as JSON, and changes nothing in the cluster. docs/analyse/learning.md describes when a \
            cluster trains and when a new model takes over.
            """, shouldDisplay: false)

    @Option(name: .long, help: ArgumentHelp("The node's configuration.", valueName: "node.yaml"))
    var node: String

    @Option(name: .long, help: ArgumentHelp("Where a new model goes.", valueName: "file"))
    var output: String

    @Option(
        name: .long, help: ArgumentHelp("Learn from at most so many payments.", valueName: "number"))
    var payments = LearningStep.payments

    @Option(
        name: .long,
        help: ArgumentHelp("The cluster's time, since 1970; default: this machine's.", valueName: "microseconds"))
    var time: Int64?

    func validate() throws { try check("--payments", payments, in: 1_000...10_000_000) }

    func run() async throws {
        BackgroundProcess.begin()
        var source = try StoredHistory(configurationPath: node)
        print(String(decoding: try JSONDocument.encode(try step(&source)), as: UTF8.self))
    }

    private func step(_ source: inout StoredHistory) throws -> LearningStep {
        let registry = source.registry
        let models = try Learner.Models(registry)
        var answer = LearningStep(
            action: .wait, detail: "", active: models.active?.header.id, shadow: models.shadow?.header.id)
        var options = Learner.Options()
        options.trainer.usesAllProcessors = false
        options.presumedDays = source.trainingOptions.presumedAfterDays
        let learner = Learner(options, limit: registry.alertLimit)
        let shortage = models.shadow == nil ? learner.shortage(ofFrauds: source.fraudCount) : nil
        if let reason = models.obstacle ?? shortage {
            answer.detail = reason
            return answer
        }

        var replay = source.trainingOptions
        replay.bounds.rows = payments
        replay.clockMicroseconds = time ?? wallClockMicroseconds()
        let survey = try source.survey()
        let rules = registry.extending(survey.extending(registry.program), for: models.all)
        var samples = TrainingSamples(rules: rules, lists: registry.valueLists, bounds: replay.bounds)
        let latest = try HistoryTraining(replay).collect(&source, into: &samples).upperBound
        let step = try learner.next(samples, models, now: min(latest, replay.clockMicroseconds))
        answer.action = step.action
        answer.detail = step.detail
        answer.needsPerson = step.needsPerson
        if let model = step.model {
            try Data(model.encode()).write(to: URL(fileURLWithPath: output), options: .atomic)
            answer.detail =
                "trained on \(model.header.rows) payments, \(model.header.frauds) of them known frauds; \(step.detail)"
            answer.warnings = step.warnings + survey.warnings(for: registry.program) + source.warnings
        }
        return answer
    }
}

/// A process that may wait.
private enum BackgroundProcess {
    private static let workNanoseconds = 200_000
    private static let restMicroseconds: UInt32 = 9_800
    nonisolated(unsafe) private static var timer: timer_t?

    /// Makes the calling thread rest after each 0.2 ms of work, whatever it does. A payment that needs the same processor
    /// then waits for 0.2 ms at most. A low priority alone is not enough: the scheduler lets a thread with any priority
    /// finish a slice of some milliseconds.
    static func begin() {
        setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 19)
        signal(SIGUSR1) { _ in
            usleep(BackgroundProcess.restMicroseconds)
            BackgroundProcess.startTimer()
        }
        // Threads of the pool block signals.
        var rest = sigset_t()
        sigemptyset(&rest)
        sigaddset(&rest, SIGUSR1)
        pthread_sigmask(SIG_UNBLOCK, &rest, nil)
        var event = sigevent()
        event.sigev_signo = SIGUSR1
        event.sigev_notify = 4  // SIGEV_THREAD_ID, which is not imported.
        // Like 123/task/456.
        let thread = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/thread-self")
        event._sigev_un._tid = thread.flatMap { Int32(URL(filePath: $0).lastPathComponent) } ?? getpid()
        timer_create(CLOCK_MONOTONIC, &event, &timer)
        startTimer()
    }

    private static func startTimer() {
        var once = itimerspec()
        once.it_value.tv_nsec = workNanoseconds
        timer_settime(timer, 0, &once, nil)
    }
}
