import Basics
package import Ledger
import Raft
package import RaftLog

/// What a conversion changes beside the format. A node logs it and keeps it in its history, and a restore reports it.
extension Conversion {
    /// For a state whose next entry converts it.
    package static func notices(for state: LedgerState) -> [String] {
        (state.hasExpiredPayments ? [retentionNotice(for: state)] : []) + state.registry.changesByRuleConversion
    }

    private static func retentionNotice(for state: LedgerState) -> String {
        let loss = """
            retention has deleted payments that profiles and counters still remember. The conversion computes those from the \
            stored payments, so it forgets the deleted ones
            """
        guard !state.control.isCurrent else { return loss }
        return loss
            + #". An upgrade through release 0.5.0 keeps them: see "The conversion" in the manual's "Upgrading""#
    }

    /// The notice about retention, which a node can give while the way back is still open.
    package static func earlyNotice(for start: LedgerState, before log: RaftLog) throws -> String? {
        let expiry = try first(in: log, after: start.applied) { command in
            if case .expire? = command.change(as: PrivacyChange.self) { true } else { false }
        }
        return start.hasExpiredPayments || expiry != nil ? retentionNotice(for: start) : nil
    }
}

extension LedgerState {
    fileprivate var hasExpiredPayments: Bool {
        // Before version 0.4 the state only counted deletions, and each was an erasure or an expiry.
        guard control.clusterVersion >= .v0_4 else { return control.privacy.deletions > control.privacy.erasureCount }
        return control.privacy.expiredBeforeMicroseconds != nil
    }
}
