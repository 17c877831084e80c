import Ledger
import Postgres
import Security

extension PostgresConnection {
    /// In the applier's transaction. The texts of reasons show no names, so only the bodies change.
    func erasePayees(_ erasure: PayeeErasure, _ sealer: Sealer) throws(PostgresError) {
        let ids = PostgresParameter.uuidArray(erasure.transfers.map(\.rawValue))
        try rewriteBodies(where: { "\($0) = ANY($1)" }, [ids], sealer) { $0.erasePayee() }
        try query(Self.notingDeletion)
    }
}
