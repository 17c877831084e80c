import Basics
package import Ledger

extension NodeConfiguration {
    /// The erasures in the node's newest checkpoint, for another process. A purge writes one after each erasure.
    package func storedErasures() throws -> [Erasure] {
        let checkpoints = DataDirectory.checkpoints(in: dataDirectory)
        let (newest, damaged) = try LedgerCheckpoint.newest(in: checkpoints, clusterID: clusterID)
        guard let newest else {
            if let damage = damaged.first { throw damage }
            return []
        }
        return try LedgerState.Head(decoding: newest.state, configuration: LedgerConfiguration()).state.privacy.erasures
    }
}
