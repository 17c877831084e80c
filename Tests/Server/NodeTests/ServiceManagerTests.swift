import Glibc
import Logging
import Node
import Testing

@Suite struct `The service manager` {
    /// A datagram socket with an abstract name, as systemd may have one.
    private final class Listener {
        let name = "redoubt-test-\(UInt64.random(in: .min ... .max))"
        private let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)

        deinit { close(descriptor) }

        func listen() {
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            let bytes = [0] + Array(name.utf8)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
            let length = socklen_t(MemoryLayout<sa_family_t>.size + bytes.count)
            let status = withUnsafePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, length) }
            }
            #expect(status == 0)
        }

        /// What has arrived since the last call.
        func messages() -> [String] {
            var bytes = [UInt8](repeating: 0, count: 4_096)
            let count = recv(descriptor, &bytes, 4_096, Int32(MSG_DONTWAIT))
            return count < 0 ? [] : [String(decoding: bytes[..<count], as: UTF8.self)] + messages()
        }
    }

    private let listener = Listener()
    private let manager: ServiceManager

    init() {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        manager = ServiceManager(socketPath: "@" + listener.name, logger: logger)
    }

    @Test func `hears of the start once, and not before clients can connect`() {
        listener.listen()
        manager.report("no leader is known", hasStarted: false)
        manager.report("ready", hasStarted: true)
        #expect(listener.messages() == ["STATUS=no leader is known\n"])
        manager.gatewayListens()
        manager.report("ready", hasStarted: true)
        manager.report("ready", hasStarted: true)
        #expect(listener.messages() == ["READY=1\nSTATUS=ready\n"])
    }

    @Test func `gets a status of several lines as one`() {
        listener.listen()
        manager.report("PostgreSQL: refused\nREADY=1", hasStarted: false)
        #expect(listener.messages() == ["STATUS=PostgreSQL: refused READY=1\n"])
    }

    @Test func `gets a message again that it has missed`() {
        manager.gatewayListens()
        manager.report("ready", hasStarted: true)
        listener.listen()
        manager.report("ready", hasStarted: true)
        #expect(listener.messages() == ["READY=1\nSTATUS=ready\n"])
    }
}
