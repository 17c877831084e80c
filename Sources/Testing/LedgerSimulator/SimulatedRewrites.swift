internal import Basics
internal import Coordinator
internal import Detection
internal import Ledger
internal import Raft
internal import RaftSimulator
internal import Security

extension MemoryStore.Payment {
    mutating func erasePayee(_ id: TransactionID, _ sealer: Sealer) throws {
        func erased(_ body: [UInt8]) throws -> [UInt8] {
            try TransactionBody.rewritten(body, of: id, sealer) { $0.erasePayee() } ?? body
        }
        body = try erased(body)
        amendments = try amendments.mapValues(erased)
    }

    /// What a `RowUpgrade` does to the simulator's payments, which have no card data.
    mutating func sealOutcomeCodes(_ id: TransactionID, _ sealer: Sealer) throws {
        let before = amendments
        for (index, report) in outcomes where report.code != nil {
            let source = before.newest(before: index.next) ?? body
            if let amended = try TransactionBody.rewritten(source, of: id, sealer, { $0 = $0.with(report) }) {
                amendments[index] = amended
            }
            outcomes[index] = OutcomeReport(id: id, outcome: report.outcome, code: nil)
        }
    }
}

extension PayeeErasure: SimulatedChange {
    static var operations: [LedgerClients.Operation] {
        [
            LedgerClients.Operation(weight: 1) { clients, machine, _ in
                guard clients.version >= kind.since else { return }
                clients.send(.change(author: "ada", Self(transfers: [clients.anyID()]), if: nil), to: machine)
            }
        ]
    }
}

extension CellErasure: SimulatedChange {
    static var operations: [LedgerClients.Operation] {
        [
            LedgerClients.Operation(weight: 1) { clients, machine, _ in
                guard clients.version >= kind.since else { return }
                let erasure = Self(user: clients.random.pick(LedgerClients.userKeys), groups: [clients.random.next()])
                clients.send(.change(author: "ada", erasure, if: nil), to: machine)
            }
        ]
    }
}

extension RowUpgrade: SimulatedChange {
    static var operations: [LedgerClients.Operation] {
        [
            LedgerClients.Operation(weight: 2) { clients, machine, node in
                guard let first = node.sequencer.state.control.rowUpgrade else { return }
                let last = clients.random.chance(percent: 70) ? UInt128.max : first.row + 1
                clients.send(.change(author: "ada", Self(first: first, last: last, rows: 1), if: nil), to: machine)
            }
        ]
    }
}
