public import API
import Basics
public import Coordinator
public import Ledger
public import LedgerStore
import Raft
import Security

/// Selects a page of the audit log.
public struct AuditQuery: Sendable, Equatable {
    /// The coordinator derives its keys from the names below.
    public var filter = AuditFilter()
    public var userID, deviceID, ip: String?
    /// 1...1000.
    public var limit = 100
    public var after: EntryPosition?
    public var consistency = ReadConsistency.linearizable

    public init() {}
}

/// The audit log.
public struct AuditService: LedgerService {
    let coordinator: Coordinator

    /// How long a change may wait for its record.
    private static let auditDeadlineMilliseconds = 2_000

    /// - Parameter path: see `AuditRecorder.Options`.
    package func makeRecorder(path: String, recordsReads: Bool) -> AuditRecorder {
        var options = AuditRecorder.Options(node: coordinator.node.number)
        (options.path, options.recordsReads) = (path, recordsReads)
        return AuditRecorder(options, blindIndex: blindIndex, logger: coordinator.logger) { batch in
            (try? await coordinator.commit(
                .audit(batch), by: "", deadlineMilliseconds: Self.auditDeadlineMilliseconds)) != nil
        }
    }

    public func auditRecords(_ query: AuditQuery) async throws(BackendError) -> AuditPage {
        var filter = query.filter
        filter.customer = query.userID.map { blindIndex.auditKey(of: $0, .user) }
        filter.device = query.deviceID.map { blindIndex.auditKey(of: $0, .device) }
        filter.address = query.ip.map { blindIndex.auditKey(of: $0, .address) }
        let page = try await coordinator.query(query.consistency) {
            try await $0.auditRecords(
                filter, after: query.after, limit: query.limit, atLeast: $1, deadline: $2)
        }
        guard let page else {
            throw .unavailable(reason: "the cluster is not founded yet", retryAfterSeconds: 1)
        }
        return AuditPage(records: page.records.map { AuditEvent($0) }, nextCursor: page.next?.description)
    }
}

extension AuditEvent {
    package init(_ stored: StoredAuditRecord) {
        func given(_ text: String) -> String? { text.isEmpty ? nil : text }
        func texts(_ keys: [UInt64]) -> [String] {
            keys.map { hexadecimal(withUnsafeBytes(of: $0.bigEndian) { Array($0) }) }
        }
        let record = stored.record
        // Only an altered record has a time that can't be written.
        let time = min(max(0, record.timeMicroseconds), RFC3339.maxMicroseconds)
        self.init(
            number: stored.number, time: RFC3339.text(time), node: record.node, kind: record.kind.rawValue,
            hash: hexadecimal(stored.hash))
        (subject, client) = (given(record.subject), given(record.client))
        (action, detail) = (given(record.action), given(record.detail))
        (status, count) = (record.status == 0 ? nil : Int(record.status), record.count)
        (customers, devices, addresses) = (texts(record.customers), texts(record.devices), texts(record.addresses))
    }
}
