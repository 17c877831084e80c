import CCurl
import EventLoop
import Glibc

/// The thread on which libcurl runs all `CurlTransfer`s of this process, and keeps their connections for later ones.
///
/// Tasks that send many requests run on it too, which spares each request two changes of threads.
final class TransferLoop: TaskExecutor, @unchecked Sendable {
    static let shared = TransferLoop()

    /// A load tool may use 1,024 connections at once.
    private static let keptConnections = 1_100

    private let loop: EventLoop
    private let multi: UnsafeMutableRawPointer
    private var transfers: [UnsafeMutableRawPointer: CurlTransfer] = [:]
    private var watches: [Int32: SocketWatch] = [:]
    private lazy var curlTimer: Timer = timer { [unowned self] in act(on: CURL_SOCKET_TIMEOUT, events: 0) }

    private init() {
        guard let loop = try? EventLoop(name: "https-client"), let multi = curl_multi_init() else {
            preconditionFailure("the process has no descriptors left for an event loop")
        }
        // libcurl leaves that to a program with threads.
        signal(SIGPIPE, SIG_IGN)
        self.loop = loop
        self.multi = multi
        redoubt_curl_set_up(
            multi, Self.keptConnections, { _, socket, wish, _, _ in TransferLoop.shared.watch(socket, for: wish) },
            { _, milliseconds, _ in TransferLoop.shared.setTimer(milliseconds) })
        loop.start()
    }

    func execute(_ work: @escaping @Sendable () -> Void) { loop.execute(work) }

    func enqueue(_ job: consuming ExecutorJob) {
        let unowned = UnownedJob(job)
        loop.execute { unowned.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    // MARK: On the loop

    func timer(_ work: @escaping () -> Void) -> Timer {
        guard let timer = try? Timer(loop: loop, work) else { preconditionFailure("this loop never stops") }
        return timer
    }

    func add(_ transfer: CurlTransfer) {
        transfers[transfer.handle] = transfer
        curl_multi_add_handle(multi, transfer.handle)
    }

    /// An unfinished transfer loses its connection.
    func remove(_ transfer: CurlTransfer) {
        if transfers.removeValue(forKey: transfer.handle) != nil { curl_multi_remove_handle(multi, transfer.handle) }
    }

    private func watch(_ socket: Int32, for wish: Int32) -> Int32 {
        guard wish != CURL_POLL_REMOVE else {
            watches.removeValue(forKey: socket)?.close()
            return 0
        }
        // A socket that can't be watched ends by its transfer's time-out.
        watches[socket] =
            watches[socket]
            ?? (try? SocketWatch(loop: loop, socket: socket) { [unowned self] canRead, canWrite in
                act(on: socket, events: (canRead ? CURL_CSELECT_IN : 0) | (canWrite ? CURL_CSELECT_OUT : 0))
            })
        watches[socket]?.watch(reading: wish & CURL_POLL_IN != 0, writing: wish & CURL_POLL_OUT != 0)
        return 0
    }

    private func setTimer(_ milliseconds: Int) -> Int32 {
        if milliseconds < 0 { curlTimer.stop() } else { curlTimer.start(afterMilliseconds: milliseconds) }
        return 0
    }

    private func act(on socket: Int32, events: Int32) {
        var count: Int32 = 0
        curl_multi_socket_action(multi, socket, events, &count)
        while let message = curl_multi_info_read(multi, &count)?.pointee {
            transfers[message.easy_handle]?.finish(message.data.result)
        }
    }
}
