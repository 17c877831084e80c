public import Coordinator
public import LedgerStore

/// Selects a page of records, newest first.
public struct PageQuery<Filter: Equatable & Sendable, Cursor: Equatable & Sendable>: Equatable, Sendable {
    /// In plain text. The coordinator derives the filter's `userKeys` from it.
    public var userID: String?
    public var filter: Filter
    /// 1...1000.
    public var limit = 100
    /// The last record of the previous page.
    public var after: Cursor?
    public var consistency = ReadConsistency.linearizable

    public init(_ filter: Filter) { self.filter = filter }
}

public typealias TransactionQuery = PageQuery<TransactionFilter, TransactionCursor>

public typealias AlertQuery = PageQuery<AlertFilter, AlertCursor>

public struct Page<Record: Sendable, Cursor: Sendable>: Sendable {
    public let records: [Record]
    /// Where the next page starts; nil after the last page.
    public let next: Cursor?

    public init(_ records: [Record], next: Cursor?) {
        self.records = records
        self.next = next
    }
}
