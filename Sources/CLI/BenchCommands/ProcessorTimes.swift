import Foundation

/// Reads from `/proc` how long processes of this machine have run, in seconds.
package enum ProcessorTimes {
    /// A line of `/proc/PID/stat`.
    package struct Status: Equatable {
        package let name: String
        package let parent: Int32
        /// Of children that have ended.
        package let childTicks: Int

        /// The name may contain spaces and parentheses.
        package init?(_ line: String) {
            guard let start = line.firstIndex(of: "("), let end = line.lastIndex(of: ")"), start < end else {
                return nil
            }
            let fields = line[end...].split(separator: " ")
            guard fields.count > 15, let parent = Int32(fields[2]), let user = UInt32(fields[14]),
                let system = UInt32(fields[15])
            else { return nil }
            name = String(line[start..<end].dropFirst())
            self.parent = parent
            childTicks = Int(user) + Int(system)
        }
    }

    static func status(of process: Int32) -> Status? { Status(text("/proc/\(process)/stat")) }

    /// With threads that have ended. Nil if the process has ended.
    static func seconds(of process: Int32) -> Double? {
        var (clock, time) = (clockid_t(), timespec())
        guard clock_getcpuclockid(process, &clock) == 0, clock_gettime(clock, &time) == 0 else { return nil }
        return Double(time.tv_sec) + Double(time.tv_nsec) * 1e-9
    }

    /// With its children, running or ended.
    static func seconds(ofFamily process: Int32) -> Double? {
        guard let own = seconds(of: process), let ticks = status(of: process)?.childTicks else { return nil }
        return processes.filter { status(of: $0)?.parent == process }.compactMap(seconds(of:))
            .reduce(own + Double(ticks) / Double(sysconf(Int32(_SC_CLK_TCK))), +)
    }

    /// The running threads, oldest first.
    static func threads(of process: Int32) -> [(name: String, seconds: Double)] {
        names(in: "/proc/\(process)/task").map { thread in
            let folder = "/proc/\(process)/task/\(thread)"
            let nanoseconds = Double(text("\(folder)/schedstat").prefix { $0 != " " }) ?? 0
            return (String(text("\(folder)/comm").dropLast()), nanoseconds * 1e-9)
        }
    }

    /// Nil if there is none, or it belongs to another user.
    static func process(listeningOn port: Int) -> Int32? {
        let tables = text("/proc/net/tcp") + text("/proc/net/tcp6")
        let sockets = tables.split(whereSeparator: \.isNewline).compactMap { line -> String? in
            let fields = line.split(whereSeparator: \.isWhitespace)
            guard fields.count > 9, fields[3] == "0A", Int(fields[1].suffix(4), radix: 16) == port else { return nil }
            return "socket:[\(fields[9])]"
        }
        return processes.first { process in
            names(in: "/proc/\(process)/fd").contains { file in
                let target = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/fd/\(file)")
                return sockets.contains(target ?? "")
            }
        }
    }

    private static var processes: [Int32] { names(in: "/proc").compactMap { Int32($0) } }

    private static func names(in folder: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    }

    private static func text(_ path: String) -> String {
        String(decoding: (try? FileHandle(forReadingAtPath: path)?.readToEnd()) ?? Data(), as: UTF8.self)
    }
}
