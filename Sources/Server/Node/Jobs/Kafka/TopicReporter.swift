import API
import Coordinator
import KafkaIngest
import Ledger
import Services

/// Submits the outcomes and labels of topics and dead letters. They take the way of those that are posted.
struct TopicReporter {
    private static let unknownPayment = TopicReportResult.postponed(
        RecordFault(.unknownTransaction, "its payment has not come"))

    let coordinator: Coordinator
    let author: Author

    func apply(_ reports: [RecordReading]) async throws(BackendError) -> [TopicReportResult] {
        let found = try await payments(namedIn: reports)
        var outcomes: [(index: Int, value: OutcomeReport)] = []
        var labels: [(index: Int, value: ProposedLabel)] = []
        for (index, reading) in reports.enumerated() {
            guard let id = found[index] else { continue }
            if case .outcome(var outcome, _, _) = reading {
                outcome.id = id
                outcomes.append((index, outcome))
            } else if case .label(var label, _) = reading {
                label.id = id
                labels.append((index, label))
            }
        }
        var results = Array(repeating: Self.unknownPayment, count: reports.count)
        let limit = outcomes.contains(where: \.value.mayAmend) ? Coordinator.detailedReportsPerEntry : outcomes.count
        try await commit(outcomes[...], atMost: limit, into: &results) { part throws(BackendError) in
            try await coordinator.payments.report(part, by: author).outcome.map(Self.result)
        }
        try await commit(labels[...], atMost: LabelService.labelsPerRequest, into: &results) {
            part throws(BackendError) in
            try await coordinator.labels.label(part, by: author).outcome.map {
                switch $0 {
                case .accepted, .changed: .applied
                case .unchanged, .outdated: .repeated
                case .unknownTransaction: Self.unknownPayment
                }
            }
        }
        return results
    }

    /// Halves what the ledger refuses as a whole, so that one report can't hold up the others.
    private func commit<Value>(
        _ items: ArraySlice<(index: Int, value: Value)>, atMost limit: Int, into results: inout [TopicReportResult],
        _ send: ([Value]) async throws(BackendError) -> [TopicReportResult]
    ) async throws(BackendError) {
        for start in stride(from: items.startIndex, to: items.endIndex, by: max(1, limit)) {
            let part = items[start...].prefix(limit)
            do {
                for (item, result) in zip(part, try await send(part.map(\.value))) { results[item.index] = result }
            } catch {
                switch error {
                case .invalid, .internal: break
                default: throw error
                }
                if part.count > 1 {
                    try await commit(part, atMost: part.count / 2, into: &results, send)
                } else {
                    results[part[start].index] = .postponed(RecordFault(.invalidFields, "\(error)"))
                }
            }
        }
    }

    /// Nil for a reference that no payment has.
    private func payments(namedIn reports: [RecordReading]) async throws(BackendError) -> [TransactionID?] {
        let names = reports.map { reading -> NamedPayment in
            switch reading {
            case .outcome(_, let name, _), .label(_, let name): name
            case .payment, .skipped, .fault: preconditionFailure("only outcomes and labels are reports")
            }
        }
        var references: [String] = []
        for case .references(let own) in names { references += own }
        let ids = references.isEmpty ? [] : try await coordinator.ids(ofReferences: references)
        let found = Dictionary(zip(references, ids)) { first, _ in first }.compactMapValues(\.self)
        return names.map { name in
            switch name {
            case .id(let id): id
            case .references(let own): own.compactMap { found[$0] }.first
            }
        }
    }

    private static func result(_ result: ReportResult) -> TopicReportResult {
        let detail: String
        switch result {
        case .accepted: return .applied
        case .unchanged: return .repeated
        case .unknownTransaction: return unknownPayment
        case .conflict: detail = "the payment has another outcome"
        case .differs(let field): detail = "the payment has another value in \(field)"
        case .referenceTaken(let id): detail = "its provider_reference belongs to \(id)"
        case .tooManyFields: detail = "the payment would have too many fields"
        }
        return .refused(RecordFault(.outcomeDiffers, detail))
    }
}
