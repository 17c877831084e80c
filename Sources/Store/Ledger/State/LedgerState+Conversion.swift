package import Basics
package import Detection
import Raft
package import Security

/// What the module `Conversion` needs of the state.
///
/// The profiles, counters, index and budgets of an unsupported version can't be computed any more, but the rest of the
/// control state can. So a state that is being converted applies any entry, and gets those parts from a replay at the
/// end.
extension LedgerState {
    package mutating func beginConversion(in storage: RecordStorage?) {
        isBeingConverted = true
        profiles = Profiles(in: storage)
    }

    /// The last entry that the state has applied must be a `VersionChange.conversion`.
    ///
    /// - Parameter sealer: has opened the stored payments.
    package mutating func finishConversion(profiles: Profiles, budgets: AlertBudgets, sealer: Sealer) {
        precondition(isBeingConverted && control.isCurrent, "a conversion ends with its entry")
        isBeingConverted = false
        self.profiles = profiles
        records.clock = timeMicroseconds
        records.insertTombstones(ofEarlierErasuresIn: control.privacy)
        control.budgets = budgets
        control.indexKey = sealer.ring.indexKeyID
        // A restore from an earlier full backup would convert again, without the payments that were deleted since.
        control.backups.apply(.wanted(index: applied.rawValue), timeMicroseconds: timeMicroseconds)
        adoptCounters()
    }
}

extension Command {
    /// Whether a state of this version needs the conversion to apply the command.
    package func needsConversion(in version: ClusterVersion) -> Bool {
        if let change = change(as: VersionChange.self) { return change.isConversion || !change.version.isSupported }
        // A stored log may change settings before it founds the cluster. Everything else follows a payment.
        if case .transactions = self { return !version.isSupported }
        return false
    }
}
