import Glibc

/// Runs programs of the machine.
///
/// Foundation's `Process` would also wait for processes that a program leaves running.
package enum SystemCommand {
    /// A program could not be started, or its exit status was not 0.
    package struct Failure: Error, CustomStringConvertible {
        package let command: String
        package let status: Int32
        package let output: String

        package init(command: String, status: Int32, output: String) {
            self.command = command
            self.status = status
            self.output = output
        }

        package var description: String { "\(command) ended with status \(status): \(output.prefix(2_000))" }
    }

    /// Returns the output, including standard error. Throws `Failure` if the exit status is not 0.
    @discardableResult
    package static func run(_ arguments: [String], environment: [String: String] = [:]) async throws -> String {
        let (status, output) = try await result(arguments, environment: environment)
        guard status == 0 else {
            throw Failure(command: arguments.joined(separator: " "), status: status, output: output)
        }
        return output
    }

    /// Returns the exit status (128 plus the number for a signal) and the output.
    /// - Parameter onStart: gets the process id.
    package static func result(
        _ arguments: [String], environment: [String: String] = [:], inheritsFiles: Bool = true,
        onStart: (Int32) -> Void = { _ in }
    ) async throws -> (status: Int32, output: String) {
        var path = Array("/tmp/redoubt-command-XXXXXX".utf8CString)
        let file = mkstemp(&path)
        unlink(path)
        defer { close(file) }
        let process = try start(arguments, environment: environment, output: file, inheritsFiles: inheritsFiles)
        onStart(process)
        let status: Int32 = await withCheckedContinuation { continuation in
            _ = DedicatedThread(name: "command") {
                var status: Int32 = 0
                while waitpid(process, &status, 0) < 0, errno == EINTR {}
                continuation.resume(returning: status)
            }
        }
        var output = [UInt8](repeating: 0, count: Int(lseek(file, 0, SEEK_END)))
        let count = pread(file, &output, output.count, 0)
        return (
            status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F,
            String(decoding: output.prefix(max(0, count)), as: UTF8.self)
        )
    }

    /// Whether the program is in the search path or a system directory.
    package static func exists(_ name: String) -> Bool {
        let path = getenv("PATH").map { String(cString: $0) } ?? ""
        return "\(path):/usr/sbin:/sbin".split(separator: ":").contains { access("\($0)/\(name)", X_OK) == 0 }
    }

    /// Starts a program in its own session. Returns its process id. The caller must wait for the process.
    /// - Parameter output: the file for the program's output, including standard error.
    /// - Parameter errors: another file for standard error.
    /// - Parameter inheritsFiles: SwiftNIO's sockets stay open across `exec`, so a program that outlives a node would keep
    ///   its port.
    package static func start(
        _ arguments: [String], environment: [String: String] = [:], output: Int32, errors: Int32? = nil,
        inheritsFiles: Bool = true
    ) throws(Failure) -> Int32 {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        posix_spawn_file_actions_adddup2(&actions, errors ?? output, STDERR_FILENO)
        if !inheritsFiles, let names = try? FileSystem.names(in: "/proc/self/fd") {
            // glibc ignores those that are closed by now.
            for name in names {
                if let file = Int32(name), file > STDERR_FILENO { posix_spawn_file_actions_addclose(&actions, file) }
            }
        }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // Threads of the pool block signals, and the child would inherit that.
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        posix_spawnattr_setsigmask(&attributes, &noSignals)
        // POSIX_SPAWN_SETSID of <spawn.h> is not imported.
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK) | 0x80)

        var settings = environment.map { strdup("\($0.key)=\($0.value)") }
        var next = environ
        while let setting = next.pointee {
            let name = String(cString: setting).prefix { $0 != "=" }
            if environment[String(name)] == nil { settings.append(strdup(setting)) }
            next += 1
        }
        let words = arguments.map { strdup($0) }
        defer { for pointer in words + settings { free(pointer) } }
        var process = pid_t()
        let code = posix_spawnp(&process, arguments[0], &actions, &attributes, words + [nil], settings + [nil])
        guard code == 0 else {
            throw Failure(command: arguments[0], status: 127, output: String(cString: strerror(code)))
        }
        return process
    }
}
