import Glibc
import Logging
import Node
import Synchronization
import Testing

@Suite struct `The service manager` {
    private final class Listener: Sendable {
        private let received = Mutex<[String]?>(nil)

        func listen() { received.withLock { $0 = [] } }

        func notify(_ message: String) -> Int32 { received.withLock { $0?.append(message) == nil ? -ECONNREFUSED : 1 } }

        /// What has arrived since the last call.
        func messages() -> [String] { received.withLock { exchange(&$0, with: []) ?? [] } }
    }

    private let listener = Listener()
    private let manager: ServiceManager

    init() {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        manager = ServiceManager(logger: logger) { [listener] in listener.notify($0) }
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
