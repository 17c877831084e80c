import Basics
import Foundation
import Synchronization

/// Watches how long the threads that commit a payment wait for a processor. The nodes of a test share the cores, and
/// the host of a virtual machine takes them away at times.
package final class CoreProbe: Sendable {
    /// All in milliseconds.
    package struct Sample: Sendable {
        let time: Double
        /// Of each thread, so far.
        let waits: [Double]

        package init(time: Double, waits: [Double]) {
            self.time = time
            self.waits = waits
        }
    }

    private let samples = Mutex<[Sample]>([])
    private let isOver = Atomic<Bool>(false)
    private let thread = Mutex<DedicatedThread?>(nil)

    /// - Parameter processes: nodes that run until the probe ends.
    init(processes: [Int32]) throws {
        let threads: [String] = try processes.flatMap { pid in
            try FileSystem.names(in: "/proc/\(pid)/task").map { "/proc/\(pid)/task/\($0)" }
        }.filter { ["replica", "redoubt-log"].contains(Self.word(0, of: $0 + "/comm")) }
        let ticksPerMillisecond = Double(sysconf(Int32(_SC_CLK_TCK)) * sysconf(Int32(_SC_NPROCESSORS_ONLN))) / 1e3
        let started = DedicatedThread(name: "core-probe") { [self] in
            while !isOver.load(ordering: .relaxed) {
                let stolen = (Double(Self.word(8, of: "/proc/stat")) ?? 0) / ticksPerMillisecond
                let waits = threads.map { stolen + (Double(Self.word(1, of: $0 + "/schedstat")) ?? 0) / 1e6 }
                samples.withLock { $0.append(Sample(time: Double(monotonicMicroseconds()) / 1e3, waits: waits)) }
                usleep(20_000)
            }
        }
        thread.withLock { $0 = started }
    }

    func end() -> [Sample] {
        isOver.store(true, ordering: .relaxed)
        thread.withLock { $0 }?.join()
        return samples.withLock { $0 }
    }

    /// The most that one thread waited in any span of that length. A span reaches to the next sample.
    package static func longestWait(in samples: [Sample], within milliseconds: Double) -> Double {
        samples.indices.flatMap { first in
            let last = samples[first...].first { $0.time >= samples[first].time + milliseconds } ?? samples.last!
            return zip(last.waits, samples[first].waits).map { $0 - $1 }
        }.max() ?? 0
    }

    /// Empty if the kernel does not tell.
    private static func word(_ place: Int, of path: String) -> Substring {
        let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
        return text.prefix { $0 != "\n" }.split(separator: " ").dropFirst(place).first ?? ""
    }
}
