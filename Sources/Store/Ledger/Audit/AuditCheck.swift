/// Follows the chain through the blocks that a database holds, and names what is missing or altered.
public struct AuditCheck: Sendable, Equatable {
    /// Further faults are only counted.
    private static let faultsNamed = 20

    /// The number of the last record that was read.
    private var count: UInt64 = 0
    /// The hash of that record.
    private var head = AuditChain().head
    private var faults: [String] = []
    private var unnamedFaults = 0

    package init() {}

    /// Checks the next block in the order of the log.
    package mutating func read(_ block: [UInt8], ofEntry entry: UInt64, times: (earliest: Int64, latest: Int64)) {
        let (links, isWhole) = AuditLink.all(in: block)
        var isSound = isWhole
        for link in links where !follow(link) { isSound = false }
        if !isWhole { addFault("what follows record \(count) in the row of entry \(entry) can't be read") }
        // Searches rely on the times of a row.
        let found = links.compactMap { $0.record?.timeMicroseconds }
        if isSound, found.min() != times.earliest || found.max() != times.latest {
            addFault("the times in the row of entry \(entry) are not those of its records")
        }
    }

    /// Advances to the link, and returns false if it has a fault. The check continues from the link's own hash, so one
    /// altered or missing record is one fault.
    private mutating func follow(_ link: AuditLink) -> Bool {
        let next = count &+ 1
        let isChained = AuditLink.hash(after: head, number: next, content: link.content) == link.hash
        if isChained || link.number == next {
            count = next
            head = link.hash
            if isChained, link.number == next { return true }
            addFault("record \(next) is altered")
        } else if link.number > next {
            addFault("\(Self.records(next, link.number - 1)) missing")
            count = link.number
            head = link.hash
        } else {
            addFault("record \(link.number) is out of place, after record \(count)")
        }
        return false
    }

    private mutating func addFault(_ fault: String) {
        if faults.count < Self.faultsNamed { faults.append(fault) } else { unnamedFaults += 1 }
    }

    /// The faults that were found. Call it after all blocks are read.
    ///
    /// - Parameter chain: the chain in the replicated state, at the last entry that the database had applied.
    package func faults(against chain: AuditChain) -> [String] {
        var all = faults + (unnamedFaults > 0 ? ["\(unnamedFaults) more faults"] : [])
        if count < chain.count {
            all.append("\(Self.records(count + 1, chain.count)) missing at the end")
        } else if count > chain.count {
            all.append("\(Self.records(chain.count + 1, count)) not from this cluster's log")
        } else if head != chain.head {
            all.append("record \(count) has another hash than the cluster gave it: it or an earlier one is rewritten")
        }
        return all
    }

    private static func records(_ first: UInt64, _ last: UInt64) -> String {
        first == last ? "record \(first) is" : "records \(first) to \(last) are"
    }
}
