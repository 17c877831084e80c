import Basics
import Glibc
import Testing

@Suite struct `A command that prints a key` {
    @Test func `runs once, until it is asked to run again`() async throws {
        let path = "command: echo noise >&2; echo $$"
        let command = try #require(KeyCommand(path))
        let first = try await onOwnThread("test") { try command.output() }
        var watch = FileWatch([path])
        #expect(Int(String(decoding: first.dropLast(), as: UTF8.self)) != nil)
        #expect(try command.output() == first)
        let before = watch.hasChanged()
        let second = try await onOwnThread("test") { try command.run() }
        let after = watch.hasChanged()
        #expect(second != first && !before && after)
        #expect(KeyCommand("./command:x") == nil)
    }

    @Test func `inherits no open file`() async throws {
        let file = fcntl(STDERR_FILENO, F_DUPFD, 100)
        try #require(file >= 100)
        defer { close(file) }
        let command = try #require(KeyCommand("command:test -L /proc/self/fd/\(file) && echo open || echo closed"))
        let printed = try await onOwnThread("test") { try command.run() }
        #expect(printed == Array("closed\n".utf8))
    }

    @Test(arguments: [
        ("echo secret; echo sealed >&2; exit 3", "ended with status 3: sealed"), ("true", "printed nothing"),
        ("yes", "prints more than 16384 bytes"), ("sleep 100", "has not ended within 1 s"),
    ])
    func `says why it fails, and not what it printed`(script: String, reason: String) async throws {
        let command = try #require(KeyCommand("command:" + script))
        let failure = await #expect(throws: KeyCommand.Failure.self) {
            try await onOwnThread("test") { try command.run(seconds: script == "sleep 100" ? 1 : 100) }
        }
        #expect(failure?.description == reason)
    }
}
