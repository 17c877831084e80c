import Basics
import Foundation
import Glibc

/// The directory of a test cluster: a lock, the template that runs begin with, and what a run has left there and on the
/// machine.
package struct ClusterHome: Sendable {
    private let settings: TestCluster.Settings
    private let layout: TestCluster.Layout

    package init(_ settings: TestCluster.Settings) {
        self.settings = settings
        layout = TestCluster.Layout(settings)
    }

    /// Removes what a killed run has left and, if asked to, the template.
    package func clean(templateToo: Bool) async throws {
        let lock = try lock()
        defer { close(lock) }
        try await removeLeftovers()
        if templateToo { try? FileManager.default.removeItem(atPath: settings.home) }
    }

    /// Allows one run at a time. Closing the descriptor releases the lock; the kernel does so if the run is killed.
    func lock() throws -> Int32 {
        try Self.makeDirectory(settings.home, permissions: 0o711)
        let path = settings.home + "/lock"
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ChaosError.system("opening \(path)", code: errno) }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            close(descriptor)
            throw ChaosError.missing(
                "Another run uses \(settings.home); wait for its end, or give --world another number.")
        }
        return descriptor
    }

    /// Throws with everything that the machine lacks.
    func checkMachine() throws {
        guard access(settings.binary, X_OK) == 0 else {
            throw ChaosError.missing(
                "There is no \(settings.binary). Build it with `swift build -c release`, or give --binary.")
        }
        guard access(settings.repository + "/chaos/prepare", X_OK) == 0 else {
            throw ChaosError.missing("There is no \(settings.repository)/chaos/prepare. Give --repository.")
        }
        var programs = ["openssl", "setpriv", "env", "bash"]
        if !shims.isEmpty { programs.append("gcc") }
        if settings.receivesAlerts { programs.append("python3") }
        if settings.kind == .namespaces {
            guard geteuid() == 0 else {
                throw ChaosError.missing(
                    "Network namespaces need root. Run as root, or with --loopback, which has no faults of the network."
                )
            }
            programs += ["ip", "iptables", "tc", "nsenter"]
        }
        let missing = programs.filter { !SystemCommand.exists($0) }
        guard missing.isEmpty else {
            throw ChaosError.missing(
                "Missing on this machine: \(missing.joined(separator: ", ")). "
                    + "On Debian: apt-get install iproute2 iptables util-linux openssl gcc python3.")
        }
    }

    // MARK: Template

    /// Makes what each run copies, unless it exists, and the libraries that go before the C library.
    func makeTemplate(for network: any ClusterNetwork) async throws {
        let nodes = TestCluster.Layout.founders + settings.spares
        try await SystemCommand.run(
            [settings.repository + "/chaos/prepare"] + nodes.map { network.address(.node($0)) },
            environment: [
                "REDOUBT_HOME": layout.template, "REDOUBT_BINARY": settings.binary, "REDOUBT_PORT_OFFSET": "0",
            ])
        try Self.makeDirectory(layout.shims, permissions: 0o755)
        for shim in shims {
            try await SystemCommand.run([
                "gcc", "-O2", "-Wall", "-Werror", "-shared", "-fPIC", "-o", layout.library(shim),
                "\(settings.repository)/chaos/shims/\(shim.rawValue).c", "-ldl", "-lpthread",
            ])
        }
    }

    private var shims: Set<Shim> {
        let hasMockBrokers = settings.usesKafka && settings.brokers.isEmpty
        return settings.shims.union(hasMockBrokers && settings.kind == .namespaces ? [.address] : [])
    }

    static func makeDirectory(_ path: String, permissions: Int) throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        // Set afterwards, because the process's mask restricts what a new directory gets.
        try FileManager.default.setAttributes([.posixPermissions: permissions], ofItemAtPath: path)
    }

    // MARK: Leftovers

    /// Ends processes first, then removes what they used. The lock must be held.
    func removeLeftovers() async throws {
        if let data = FileManager.default.contents(atPath: layout.stateFile) {
            guard let processes = try? JSONDecoder().decode([ChildProcess].self, from: data) else {
                throw ChaosError.file(layout.stateFile, "is not a list of processes")
            }
            for member in processes.filter(\.isAlive).flatMap(\.family) { member.signal(SIGKILL) }
            for process in processes { try await process.kill() }
        }
        if settings.kind == .namespaces, geteuid() == 0 { try await settings.network.tearDown() }
        let mounts = (try? String(contentsOfFile: "/proc/self/mounts", encoding: .utf8)) ?? ""
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 1, fields[1].hasPrefix(layout.run + "/") else { continue }
            try await SystemCommand.run(["umount", "--lazy", String(fields[1])])
        }
        for path in [layout.run, layout.stateFile] where FileManager.default.fileExists(atPath: path) {
            try FileManager.default.removeItem(atPath: path)
        }
    }
}
