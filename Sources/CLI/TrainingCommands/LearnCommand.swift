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
            Prints what to do next as JSON, and changes nothing in the cluster. docs/analyse/detection.md describes when a \
            cluster trains and when a new model takes over.
            """, shouldDisplay: false)

    @Option(name: .long, help: ArgumentHelp("The node's configuration.", valueName: "node.yaml"))
    var node: String

    @Option(name: .long, help: ArgumentHelp("Where a new model goes.", valueName: "file"))
    var output: String

    @Option(
        name: .long, help: ArgumentHelp("Learn from the payments among so many latest events.", valueName: "number"))
    var payments = 500_000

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
        let (active, shadow, rejected) = try source.models()
        func answer(_ action: LearningStep.Action, _ detail: String) -> LearningStep {
            LearningStep(
                action: action, detail: detail, active: active?.header.id, shadow: shadow?.header.id)
        }
        var options = Learner.Options()
        (options.trainer.usesAllProcessors, options.trainer.prior) = (false, .shipped)
        if case .perThousand(let alerts) = source.registry.alertLimit { options.alertShare = Double(alerts) / 1_000 }
        let learner = Learner(options)
        // These need no look at the payments, which takes long.
        guard source.registry.version >= .v0_4 else {
            return answer(.wait, "training waits for `redoubt cluster upgrade finish`")
        }
        if let shadow, !Learner.made(shadow) {
            return answer(.wait, "somebody has put the model \(shadow.header.id) into the shadow")
        }
        if shadow == nil, let shortage = learner.shortage(ofFrauds: try source.fraudLabels(upTo: options.firstFrauds)) {
            return answer(.wait, shortage)
        }
        let (samples, now) = try samples(&source)
        func written(_ model: DetectionModel, _ trial: ModelTrial) throws -> String {
            try Data(model.encode()).write(to: URL(fileURLWithPath: output), options: .atomic)
            return "trained on \(model.header.rows) payments, \(model.header.frauds) of them known frauds; \(trial)"
        }
        switch try learner.next(samples, active: active, shadow: shadow, rejected: rejected, now: now) {
        case .wait(let reason): return answer(.wait, reason)
        case .activate(let comparison): return answer(.activate, "\(comparison)")
        case .drop: return answer(.drop, "its training is dated in the future")
        case .shadow(let model, let trial): return answer(.shadow, try written(model, trial))
        case .replace(let model, let trial): return answer(.replace, try written(model, trial))
        }
    }

    /// The latest payments with their labels, and the latest time of any that is not in the future.
    private func samples(_ source: inout StoredHistory) throws -> (TrainingSamples, now: Int64) {
        let first = source.events - payments
        var samples = TrainingSamples(rules: source.rules, lists: source.lists)
        var replay = HistoryReplay(users: source.users, merchants: source.merchants, rules: source.rules)
        let limit = time ?? wallClockMicroseconds()
        var now: Int64 = 0
        try replay.run(
            &source,
            payment: { visit in
                now = max(now, visit.event.occurredAtMicroseconds)
                if visit.number >= first { samples.append(visit) }
            },
            label: { label, number in
                // Version 0.2 took any time. Such a label counts as an old one.
                let isPossible = label.labelledAtMicroseconds <= limit + PaymentEvent.maximumLeadMicroseconds
                let time = isPossible ? label.labelledAtMicroseconds : label.payment.occurredAtMicroseconds
                now = max(now, time)
                samples.label(number, label.verdict, atMicroseconds: time)
            },
            course: { samples.setCourse($0, of: $1) })
        return (samples, min(now, limit))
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
        let parent = getppid()
        _ = DedicatedThread(name: "parent") {
            // Without the node nobody takes the result.
            while getppid() == parent { sleep(1) }
            exit(1)
        }
    }

    private static func startTimer() {
        var once = itimerspec()
        once.it_value.tv_nsec = workNanoseconds
        timer_settime(timer, 0, &once, nil)
    }
}
