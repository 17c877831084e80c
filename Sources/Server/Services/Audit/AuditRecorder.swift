public import API
import Basics
public import Ledger
import LedgerStore
package import Logging
public import Security
import Synchronization

/// A customer, a device or an address in plain text.
public typealias AuditName = (kind: LinkGraph.Kind, id: String)

/// Gathers this node's audit records and sends them to the leader, one batch at a time. It has no task while nothing
/// waits.
public final class AuditRecorder: Sendable {
    package struct Options: Sendable {
        /// The node's number.
        package var node: UInt64
        /// Keeps what is not committed when the node stops; nil: nothing does.
        package var path: String?
        package var recordsReads = true
        /// How long a record waits for others unless a request waits for it, and the pause after a failure.
        package var gathering = Duration.seconds(1)
        /// How long equal refusals are counted in one record.
        package var refusalPeriod = Duration.seconds(60)
        package var bytesWaiting = 32 << 20

        package init(node: UInt64) { self.node = node }
    }

    private struct State: Sendable {
        var queue: AuditQueue
        /// Requests that wait until the queue has committed so many records.
        var waiters: [(count: Int, continuation: CheckedContinuation<Void, Never>)] = []
        /// Sending goes on until the queue has committed so many.
        var goal = 0
        /// The file is needed until the queue has committed so many; zero: there is none.
        var kept = 0
        var isSending = false
        var isGathering = false
        var isClosed = false
    }

    private struct SeenToken: Hashable {
        let subject: String
        let id: String
    }

    /// In each of two generations. A token that is forgotten has another first use.
    private static let tokensKept = 10_000

    private let options: Options
    private let blindIndex: BlindIndex
    private let logger: Logger
    private let send: @Sendable (AuditBatch) async -> Bool
    private let state: Mutex<State>
    private let tokens = Mutex<(young: Set<SeenToken>, old: Set<SeenToken>)>(([], []))

    /// Goes on with the records that `close` has left in the file.
    ///
    /// - Parameter send: true once the batch is committed; false, after a limited time, if that is not known.
    package init(
        _ options: Options, blindIndex: BlindIndex, logger: Logger,
        send: @escaping @Sendable (AuditBatch) async -> Bool
    ) {
        self.options = options
        self.blindIndex = blindIndex
        self.logger = logger
        self.send = send
        var queue = AuditQueue(byteLimit: options.bytesWaiting, batches: [])
        do {
            if let path = options.path {
                queue = AuditQueue(byteLimit: options.bytesWaiting, batches: try AuditFile(path: path).read())
            }
        } catch {
            logger.error("audit records from before the start are lost", metadata: ["error": "\(error)"])
            var gap = AuditRecord(
                .gap, timeMicroseconds: wallClockMicroseconds(), detail: "the node's file of records can't be read")
            (gap.node, gap.count) = (options.node, 0)
            queue.add(gap)
        }
        state = Mutex(State(queue: queue, kept: queue.added))
        state.withLock { gather(&$0) }
    }

    public var recordsReads: Bool { options.recordsReads }

    /// Records that are not committed yet, and those for which there was no room.
    public var counts: (waiting: Int, dropped: Int) {
        state.withLock { ($0.queue.added - $0.queue.committed, $0.queue.dropped) }
    }

    // MARK: Adding

    /// Returns at once. Many names take several records.
    public func add(_ record: AuditRecord, naming names: [AuditName] = []) {
        let records = stride(from: 0, to: max(1, names.count), by: AuditRecord.maximumKeys).map { start in
            var record = record
            record.node = options.node
            for (kind, id) in names[start...].prefix(AuditRecord.maximumKeys) {
                let key = blindIndex.auditKey(of: id, kind)
                switch kind {
                case .user: record.customers.append(key)
                case .device: record.devices.append(key)
                case .address: record.addresses.append(key)
                }
            }
            if record.customers.count > 1 { record.customers = Set(record.customers).sorted() }
            return record
        }
        state.withLock { state in
            for record in records { state.queue.add(record) }
            gather(&state)
        }
    }

    /// For what anybody can cause at any rate: a period has a bounded number of these records.
    public func addRefusal(_ record: AuditRecord) {
        var record = record
        record.node = options.node
        state.withLock { state in
            if !state.queue.hasRefusals { after(options.refusalPeriod) { $1.queue.closeRefusals() } }
            state.queue.addRefusal(record)
            gather(&state)
        }
    }

    /// Whether this node sees the token for the first time.
    public func isFirstUse(of principal: Principal) -> Bool {
        let token = SeenToken(subject: principal.subject, id: principal.tokenID)
        return tokens.withLock { tokens in
            guard tokens.young.insert(token).inserted else { return false }
            let isFirst = !tokens.old.contains(token)
            if tokens.young.count >= Self.tokensKept { tokens = ([], tokens.young) }
            return isFirst
        }
    }

    /// Returns when all records so far are committed, or when an attempt has failed. They then stay in the queue.
    public func flush() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            state.withLock { state in
                guard !state.isClosed, state.queue.committed < state.queue.added else { return continuation.resume() }
                state.waiters.append((state.queue.added, continuation))
                beginSending(&state)
            }
        }
    }

    /// Sends what it can in half a second, and leaves the rest in the file.
    package func close() async {
        state.withLock { state in
            state.queue.closeRefusals()
            beginSending(&state)
        }
        for _ in 0..<100 where state.withLock({ $0.isSending }) { try? await Task.sleep(for: .milliseconds(5)) }
        let batches = state.withLock { state in
            state.isClosed = true
            state.kept = 0
            return state.queue.all()
        }
        keep(batches)
    }

    // MARK: Sending

    private func after(_ pause: Duration, _ body: @escaping @Sendable (AuditRecorder, inout State) -> Void) {
        Task.detached { [weak self] in
            try? await Task.sleep(for: pause)
            guard let self else { return }
            self.state.withLock { state in
                body(self, &state)
                self.gather(&state)
            }
        }
    }

    /// Sees to it that records which nobody is sending yet are sent soon.
    private func gather(_ state: inout State) {
        let covered = state.isSending ? state.goal : state.queue.committed
        guard !state.isGathering, !state.isClosed, state.queue.added > covered else { return }
        state.isGathering = true
        after(options.gathering) { recorder, state in
            state.isGathering = false
            recorder.beginSending(&state)
        }
    }

    private func beginSending(_ state: inout State) {
        state.goal = state.queue.added
        guard !state.isSending, state.queue.committed < state.goal else { return }
        state.isSending = true
        Task.detached { [self] in
            while let batch = nextBatch() {
                guard conclude(isCommitted: await send(batch)) else { return }
            }
        }
    }

    /// Nil ends the sending.
    private func nextBatch() -> AuditBatch? {
        state.withLock { state in
            if !state.isClosed, state.queue.committed < state.goal, let batch = state.queue.next() { return batch }
            endSending(&state)
            return nil
        }
    }

    /// False ends the sending.
    private func conclude(isCommitted: Bool) -> Bool {
        state.withLock { state in
            guard isCommitted else {
                endSending(&state)
                return false
            }
            state.queue.commit()
            let committed = state.queue.committed
            // Under the lock, so that this can't remove the file that `close` writes.
            if (1...committed).contains(state.kept) {
                state.kept = 0
                keep([])
            }
            for waiter in state.waiters where waiter.count <= committed { waiter.continuation.resume() }
            state.waiters.removeAll { $0.count <= committed }
            return true
        }
    }

    private func endSending(_ state: inout State) {
        state.isSending = false
        for waiter in exchange(&state.waiters, with: []) { waiter.continuation.resume() }
        gather(&state)
    }

    private func keep(_ batches: [AuditBatch]) {
        do {
            if let path = options.path { try AuditFile(path: path).write(batches) }
        } catch {
            logger.error("the file of audit records can't be written", metadata: ["error": "\(error)"])
        }
    }
}

/// The batches that a stopped node has yet to send, and their SHA-256. The leader drops those that it has.
private struct AuditFile {
    let path: String

    func read() throws -> [AuditBatch] {
        guard let bytes = try FileSystem.contents(of: path) else { return [] }
        let content = Array(bytes.dropLast(SHA256Digest.byteCount))
        guard SHA256Digest(of: content).bytes.elementsEqual(bytes.suffix(SHA256Digest.byteCount)) else {
            throw FileError.damaged(path: path, reason: "its checksum does not fit")
        }
        return try content.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            return try reader.readArray(of: AuditBatch.self)
        }
    }

    func write(_ batches: [AuditBatch]) throws {
        guard !batches.isEmpty else { return try FileSystem.remove(path) }
        var writer = ByteWriter()
        writer.writeArray(batches)
        try FileSystem.replace(path, by: writer.bytes + SHA256Digest(of: writer.bytes).bytes)
    }
}

extension BlindIndex {
    /// The same for all spellings.
    func auditKey(of id: String, _ kind: LinkGraph.Kind) -> UInt64 {
        switch kind {
        case .user: index(id.inNormalForm, in: .user)
        case .device: index(id.inNormalForm, in: .device)
        case .address: address(id)
        }
    }
}
