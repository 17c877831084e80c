import CCurl
import EventLoop
import NIOCore
import NIOHTTP1

/// One request and its answer, as an easy handle of libcurl. After its creation it is confined to the `TransferLoop`.
final class CurlTransfer: @unchecked Sendable {
    /// How the caller wants the answer.
    enum Reading {
        case whole
        /// The head is enough. The body is still read so that the connection can be kept, but only for a moment.
        case head
        /// The bytes as they come, with the head and the marks of chunks.
        case raw
    }

    typealias Step = Result<HTTPSResponse?, HTTPSError>

    static let maxBodyBytes = 64 << 20
    /// What is read of a body that nobody needs, or ahead of a slow reader.
    private static let spareBytes = 64 << 10
    private static let spareMilliseconds = 1_000

    let handle: UnsafeMutableRawPointer = curl_easy_init()
    let endpoint: HTTPSEndpoint
    /// Whether a byte of the request may have left.
    private(set) var isSent = false
    private let fault: ConnectionFault
    private let reading: Reading
    private var lists: [UnsafeMutablePointer<curl_slist>?] = []
    private let message = UnsafeMutableBufferPointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
    private var response = HTTPSResponse()
    private var hasHead = false
    private var isPaused = false
    private var isStarted = false
    private var ending: Result<Void, HTTPSError>?
    private var waiter: CheckedContinuation<Step, Never>?
    private var timer: Timer?

    init(to endpoint: HTTPSEndpoint, reading: Reading, fault: ConnectionFault) {
        self.endpoint = endpoint
        self.reading = reading
        self.fault = fault
        message.initialize(repeating: 0)
        redoubt_curl_set_pointer(handle, CURLOPT_ERRORBUFFER, message.baseAddress)
        if reading == .raw { set(CURLOPT_HTTP_TRANSFER_DECODING, 0) }
        redoubt_curl_set_callbacks(
            handle, Unmanaged.passUnretained(self).toOpaque(),
            { context, _, _, _, _ in CurlTransfer.of(context).willSend() },
            { CurlTransfer.of($3).received(headLine: UnsafeRawBufferPointer(start: $0, count: $2)) },
            { CurlTransfer.of($3).received(body: UnsafeRawBufferPointer(start: $0, count: $2)) })
    }

    deinit {
        curl_easy_cleanup(handle)
        for list in lists { curl_slist_free_all(list) }
        message.deallocate()
    }

    private static func of(_ context: UnsafeMutableRawPointer?) -> CurlTransfer {
        Unmanaged<CurlTransfer>.fromOpaque(context!).takeUnretainedValue()
    }

    // MARK: Options

    func set(_ option: CURLoption, _ number: Int) { redoubt_curl_set_number(handle, option, number) }

    func set(_ option: CURLoption, _ text: String) { redoubt_curl_set_pointer(handle, option, text) }

    func set(_ option: CURLoption, lines: [String]) {
        let list: UnsafeMutablePointer<curl_slist>? = lines.reduce(nil) { curl_slist_append($0, $1) }
        lists.append(list)
        redoubt_curl_set_pointer(handle, option, list)
    }

    // MARK: Waiting

    /// Starts the transfer if necessary. Returns the answer, and when it is read raw, the next bytes as a body, or nil at
    /// the end.
    ///
    /// - Parameter silence: for a raw answer, how long the server may send nothing.
    func next(within silence: TimeAmount? = nil) async -> Step {
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                TransferLoop.shared.execute { self.wait(waiter, within: silence) }
            }
        } onCancel: {
            cancel()
        }
    }

    /// From any thread. It does nothing to a transfer that has ended.
    func cancel() { TransferLoop.shared.execute { self.end(.failure(self.broken("cancelled"))) } }

    private func wait(_ waiter: CheckedContinuation<Step, Never>, within silence: TimeAmount?) {
        self.waiter = waiter
        guard ending == nil, response.body.readableBytes == 0 else { return answerWaiter() }
        if let silence { limit(toMilliseconds: Int(silence.nanoseconds / 1_000_000)) }
        if !exchange(&isStarted, with: true) { TransferLoop.shared.add(self) }
        if exchange(&isPaused, with: false) { curl_easy_pause(handle, CURLPAUSE_CONT) }
    }

    private func limit(toMilliseconds milliseconds: Int) {
        timer = timer ?? TransferLoop.shared.timer { self.end(.failure(.timeout(self.endpoint))) }
        timer?.start(afterMilliseconds: milliseconds)
    }

    private func answerWaiter() {
        if reading == .raw, response.body.readableBytes > 0, let waiter = waiter.take() {
            timer?.stop()
            waiter.resume(returning: .success(exchange(&response, with: HTTPSResponse())))
        } else if let ending {
            waiter.take()?.resume(returning: ending.map { reading == .raw ? nil : response })
        }
    }

    // MARK: What libcurl reports

    /// libcurl would repeat a request whose kept connection ends without an answer. But the server may have done it.
    private func willSend() -> Int32 { exchange(&isSent, with: true) ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK }

    private func received(headLine bytes: UnsafeRawBufferPointer) -> Int {
        guard reading != .raw else { return collect(bytes) }
        let line = String(decoding: bytes.prefix { $0 != 0x0D && $0 != 0x0A }, as: UTF8.self)
        if line.hasPrefix("HTTP/") {
            response = HTTPSResponse(status: line.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0)
        } else if let colon = line.firstIndex(of: ":"), !hasHead {
            let value = line[colon...].dropFirst().drop(while: \.isWhitespace)
            if line[..<colon].allSatisfy(\.isASCII) {
                response.headers.add(name: "\(line[..<colon])", value: "\(value)")
            }
        } else if line.isEmpty, response.status >= 200 {
            hasHead = true
            if reading == .head { limit(toMilliseconds: Self.spareMilliseconds) }
        }
        return bytes.count
    }

    private func received(body bytes: UnsafeRawBufferPointer) -> Int {
        guard response.body.readableBytes > (reading == .whole ? Self.maxBodyBytes : Self.spareBytes) else {
            return collect(bytes)
        }
        // Any other number than that of the bytes ends the transfer.
        guard reading == .raw else { return 0 }
        isPaused = true
        return Int(CURL_WRITEFUNC_PAUSE)
    }

    private func collect(_ bytes: UnsafeRawBufferPointer) -> Int {
        // Later, so that what libcurl has read together is passed on together.
        if reading == .raw, response.body.readableBytes == 0 { TransferLoop.shared.execute { self.answerWaiter() } }
        return response.body.writeBytes(bytes)
    }

    func finish(_ code: CURLcode) {
        guard code != CURLE_OK else { return end(.success(())) }
        guard code != CURLE_WRITE_ERROR else {
            return end(.failure(.malformed(endpoint, "a body past \(Self.maxBodyBytes) bytes")))
        }
        end(.failure(fault.error(code, String(cString: message.baseAddress!), of: self)))
    }

    private func broken(_ reason: String) -> HTTPSError {
        isSent ? .connection(endpoint, reason) : .unreachable(endpoint, reason)
    }

    private func end(_ result: Result<Void, HTTPSError>) {
        guard ending == nil else { return }
        ending = reading == .head && hasHead ? .success(()) : result
        TransferLoop.shared.remove(self)
        timer.take()?.close()
        answerWaiter()
    }
}
