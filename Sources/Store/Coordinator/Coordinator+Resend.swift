import Basics
package import Ledger
import Raft

/// Handles payments that are sent again with their outcomes: see `Resending`.
///
/// The leader compares only fingerprints, so it refuses a known payment that has gained an outcome. The receiving node
/// then fetches the stored payments, compares the content, and proposes the request again with such payments as
/// duplicates. What they add becomes reports.
///
/// The payments of a request are committed first and its outcomes afterwards. If the request fails in between, the
/// leader refuses its repetition as it refused the request, and the repetition comes here again.
extension Coordinator {
    /// This many reports fit an entry, even if each has two bodies of the largest size.
    package static let detailedReportsPerEntry = 250

    /// Resolves a group that the leader has refused for its key, its ids or its references, and returns its final
    /// outcome.
    func resend(
        _ submission: Submission, _ original: ProposedGroup, refusedAs refusal: GroupOutcome, at index: LogIndex,
        _ deadline: ContinuousClock.Instant, onRepetition: @escaping @Sendable () -> Void
    ) async throws(BackendError) -> (LogIndex, GroupOutcome) {
        var index = index
        var outcome = refusal
        var tried = original.records
        // The first request for a payment may arrive at any moment. So the loop repeats as long as it finds more stored
        // payments.
        while true {
            let key = outcome == .keyReused ? original.key : nil
            guard let found = try await compare(submission.transactions, original.records, key: key) else {
                return (index, outcome)
            }
            if key != nil {
                let ids = found.matches.compactMap(\.self)
                guard ids.count == tried.count, found.records != original.records else { return (index, outcome) }
                outcome = .accepted(ids.map(RecordOutcome.duplicateOf))
            } else if found.records != tried {
                tried = found.records
                var group = group(of: tried, for: submission)
                group.mayBeKnown = true
                (index, outcome) = try await propose(group, deadline, onRepetition: onRepetition)
            } else {
                let reused = references(of: submission.transactions, among: found.takenReferences)
                if case .referenceReused = outcome, !reused.isEmpty { throw .referenceReused(reused) }
                return (index, outcome)
            }
            // The key has come in the meantime, and names the payments.
            if case .duplicateKey = outcome { outcome = .keyReused }
            guard case .accepted(let results) = outcome else { continue }
            let reports = found.reports.filter { results[$0.0] != .erased }.map { position, report in
                var report = report
                if case .duplicateOf(let id) = results[position] { report.id = id }
                return report
            }
            return (max(index, LogIndex(try await commit(reports, deadline: deadline))), outcome)
        }
    }

    /// Resolves a refused batch of a stream. A batch never comes again once its offsets are committed, so here the
    /// outcomes are committed first. Records that contradict their payments become dead letters.
    func resend(
        streamBatch original: ProposedGroup, ownTopics: Set<String>, _ deadline: ContinuousClock.Instant
    ) async throws(BackendError) -> (LogIndex, GroupOutcome) {
        func compareWithStored() async throws(BackendError) -> Resending? {
            var transactions = try original.records.map(submitted)
            for (index, source) in original.recordOffsets.enumerated() {
                transactions[index].mayBeUpdate = ownTopics.contains(
                    original.origins[source.origin].range.partition.topic)
            }
            return try await compare(transactions, original.records)
        }
        var group = original
        group.mayBeKnown = true
        while true {
            let tried = group.records.map(\.fingerprint)
            var hasCompleted = false
            do throws(BackendError) {
                if var found = try await compareWithStored() {
                    hasCompleted = found.completeNewPayments(sealer)
                    _ = try await commit(found.reports.map(\.report), deadline: deadline)
                    group.records = found.records
                }
            } catch {
                // Another report was faster, which the next comparison sees.
                if case .transactionIDReused = error, ContinuousClock.now < deadline { continue }
                // A body that can't be opened must not stop the stream.
                guard case .internal = error else { throw error }
            }
            group.isRefusedOnReuse = group.records.map(\.fingerprint) != tried
            let (index, outcome) = try await propose(group, deadline)
            if outcome.isReuse { continue }
            // A request may have stored the bare payment in the meantime, and the completed record was then a duplicate.
            if hasCompleted, case .streamed = outcome, let found = try await compareWithStored() {
                _ = try await commit(found.reports.map(\.report), deadline: deadline)
            }
            return (index, outcome)
        }
    }

    private func submitted(_ record: ProposedRecord) throws(BackendError) -> SubmittedTransaction {
        let transaction = try open(record.body, of: record.id)
        // The fingerprint of a record that had placeholders does not show who set its time, which is then not compared.
        let withTime = ProposedRecord(
            transaction, id: record.id, body: TransactionBody.encode(transaction, blindIndex), sealed: [],
            isOccurrenceGiven: true, blindIndex)
        return SubmittedTransaction(
            transaction: transaction, id: record.id, isOccurrenceGiven: record.fingerprint == withTime.fingerprint)
    }

    /// Compares the transactions with the stored payments that they name.
    ///
    /// - Parameters:
    ///   - records: the sealed form of each transaction, in the same order.
    ///   - key: the key of an earlier request, whose payments are matched by their positions.
    /// - Returns: nil if that request had other ids or another number of payments.
    package func compare(
        _ transactions: [SubmittedTransaction], _ records: [ProposedRecord], key: IdempotencyKey? = nil
    ) async throws(BackendError) -> Resending? {
        let keys = ProposedGroup(key: key, records: records, mayBeKnown: true).allKeys
        let known = try await knownKeys(among: keys, .linearizable)
        var ids = records.map(\.id)
        if let key {
            guard let earlier = known[key], earlier.count == ids.count else { return nil }
            if let firstID = transactions[0].id, firstID != earlier.first { return nil }
            if transactions[0].id == nil { ids = ids.indices.map { earlier.first.advanced(by: $0) } }
        }
        let holders = known.mapValues(\.first)
        let rows = try await storedPayments(among: Array(Set(ids + holders.values)))
        var payments: [TransactionID: Resending.Payment] = [:]
        let intake = intake
        for (id, row) in rows {
            var transaction = try open(row.body, of: id).with(row.outcome)
            // It may have been stored before one of its values became a placeholder, or before card data was masked.
            _ = transaction.remove(intake.placeholders)
            if let hash = intake.cardHash { _ = transaction.removeCardData(hash) }
            payments[id] = Resending.Payment(transaction, fingerprint: row.fingerprint)
        }
        var resending = Resending(payments: payments, holders: holders, hasIPFacts: options.ipLookUp != nil)
        for (position, sent) in transactions.enumerated() {
            resending.add(
                records[position], sent.transaction, isOccurrenceGiven: sent.isOccurrenceGiven, firstID: ids[position],
                mayBeUpdate: sent.mayBeUpdate)
        }
        return resending
    }

    package func references(of transactions: [SubmittedTransaction], among keys: Set<IdempotencyKey>) -> [String] {
        Set(transactions.flatMap(\.transaction.references)).sorted().filter {
            keys.contains(IdempotencyKey(reference: $0, blindIndex))
        }
    }

    /// Commits the reports of a `Resending`. Returns an index at or after their entries; zero without reports.
    package func commit(_ reports: [OutcomeReport], deadline: ContinuousClock.Instant) async throws(BackendError)
        -> UInt64
    {
        var last = LogIndex.zero
        for start in stride(from: 0, to: reports.count, by: Self.detailedReportsPerEntry) {
            let part = Array(reports[start...].prefix(Self.detailedReportsPerEntry))
            // Any other error would tell the client that nothing was stored, but the request's new payments are
            // committed.
            guard let (index, outcome) = try? await forwarder.submit(.outcomes(part), deadline: deadline) else {
                throw .deadlineExceeded
            }
            guard case .outcomes(let results) = outcome else { throw .internal("no results for outcomes") }
            // Another report has come since the comparison. A payment that was deleted since needs none.
            var refused: [TransactionID] = []
            for (report, result) in zip(part, results) where result.isRefusal && result != .unknownTransaction {
                refused.append(report.id)
            }
            guard refused.isEmpty else { throw .transactionIDReused(refused) }
            last = index
        }
        return last.rawValue
    }

    /// Decrypts a transaction's body.
    package func open(_ body: [UInt8], of id: TransactionID) throws(BackendError) -> Transaction {
        do {
            return try TransactionBody.open(body, of: id, sealer)
        } catch {
            throw .internal("the body of \(id) can't be opened: \(error)")
        }
    }
}
