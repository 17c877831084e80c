/// Savepoints let a leader undo an entry that is not committed, and let a replay undo a trial.
///
/// The records log their own changes. All else is a small value, so a savepoint is a copy of it, and no change needs an
/// undo of its own.
extension Profiles {
    public struct Savepoint: Sendable {
        /// The copy has no records. If it shared them, the next change would have to copy them.
        fileprivate let profiles: Profiles
        fileprivate let records: Records.Savepoint
    }

    private static let noRecords = Records()

    /// Later changes can be undone until `records.releaseSavepoints`. Savepoints may be nested.
    public mutating func makeSavepoint() -> Savepoint {
        var copy = self
        copy.records = Self.noRecords
        return Savepoint(profiles: copy, records: records.makeSavepoint())
    }

    public mutating func rollBack(to savepoint: Savepoint) {
        var before = savepoint.profiles
        swap(&before.records, &records)
        before.records.rollBack(to: savepoint.records)
        self = before
    }
}
