public import Basics
public import Raft

/// What a node remembers of the lives and boots of others: the file `register`. It never takes back what it has
/// answered. **It must be durable before its answer is sent.**
public struct BootRegister: Equatable, Sendable {
    /// Beyond this number of lives, an ended one is forgotten; if none has ended, no other is recorded.
    static let maximumRecords = 1024

    public enum Respondent: Equatable, Sendable {
        case unborn
        /// `membership` is the newest that it knows.
        case member(Membership)
    }

    private var records: [NodeID: BootRecord] = [:]
    /// The present life of a number, if it is not the founder's; life 0 of that number is over.
    private var heirs: [UInt64: NodeID] = [:]
    /// Former members in a life other than 0.
    private var ended: Set<NodeID> = []

    public init() {}

    /// Ascending by node.
    public var all: [BootRecord] { records.values.sorted { $0.node < $1.node } }
    public func record(of node: NodeID) -> BootRecord? { records[node] }

    /// The present life of a number, or else one with a record.
    public func newestLife(ofNumber number: UInt64) -> NodeID? {
        heirs[number] ?? records.keys.filter { $0.number == number }.max { $0.life == 0 && $1.life != 0 }
    }

    /// Answers a question, and records the claim in it. With `didChange` the register must be written first.
    public mutating func answer(_ ask: BootAsk, as respondent: Respondent) -> (answer: BootAnswer, didChange: Bool) {
        var didChange = learn(ask.records)
        let verdict: BootAnswer.Verdict
        let nonce: UInt64
        switch (ask.subject, respondent) {
        case (.unborn(let number, let asked), .member(let membership)):
            nonce = asked
            verdict = .exists(
                known: newestLife(ofNumber: number), isFounder: membership.contains(NodeID(number: number)))
        case (.unborn(_, let asked), .unborn):
            nonce = asked
            verdict = .unborn
        case (.claim(let claim), .unborn):
            // This node's disk may have been emptied a moment ago, so its answer proves nothing. It records the claim
            // anyway.
            nonce = claim.nonce
            didChange = learn([claim]) || didChange
            verdict = .unborn
        case (.claim(let claim), .member):
            nonce = claim.nonce
            let judged = judge(claim)
            verdict = judged.verdict
            didChange = judged.didChange || didChange
        }
        return (BootAnswer(nonce: nonce, verdict: verdict, records: all), didChange)
    }

    private mutating func judge(_ claim: BootRecord) -> (verdict: BootAnswer.Verdict, didChange: Bool) {
        if let heir = heirs[claim.node.number], isOver(claim.node) { return (.otherLife(heir), false) }
        let known = records[claim.node]
        if let known {
            if claim.isSameBoot(as: known) {
                let isNew = claim != known
                records[claim.node] = claim
                return (.welcome(known: known), isNew)
            }
            guard claim.boot > known.boot else { return (.stale(known: known), false) }
        }
        // Without a record there is no welcome: the asking node then waits for others.
        guard makeRoom(for: claim.node) else { return (.unborn, false) }
        records[claim.node] = claim
        return (.welcome(known: known), true)
    }

    /// Adds what others remember. - Returns: whether anything was new.
    public mutating func learn(_ others: [BootRecord]) -> Bool {
        var didChange = false
        for other in others {
            if let known = records[other.node], other.boot <= known.boot { continue }
            guard makeRoom(for: other.node) else { continue }
            records[other.node] = other
            didChange = true
        }
        return didChange
    }

    /// `node` is a member by a committed membership, so the number's other lives are over. - Returns: whether that was
    /// new.
    public mutating func admit(_ node: NodeID) -> Bool {
        guard node.life != 0, !ended.contains(node), heirs[node.number] != node else { return false }
        if let before = heirs.updateValue(node, forKey: node.number) { ended.insert(before) }
        if ended.count > Self.maximumRecords { ended.remove(ended.min()!) }
        return true
    }

    private func isOver(_ node: NodeID) -> Bool {
        ended.contains(node) || (node.life == 0 && heirs[node.number] != nil)
    }

    private mutating func makeRoom(for node: NodeID) -> Bool {
        if records[node] != nil || records.count < Self.maximumRecords { return true }
        guard let over = records.keys.filter({ isOver($0) }).min() else { return false }
        records[over] = nil
        return true
    }
}

extension BootRegister: DurableRecord {
    public static let magic = "RDBTREG1"

    public func encode(into writer: inout ByteWriter) {
        writer.writeArray(all)
        writer.writeArray(heirs.values.sorted())
        writer.writeArray(ended.sorted())
    }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        for record in try reader.readArray(of: BootRecord.self) { records[record.node] = record }
        for heir in try reader.readArray(of: NodeID.self) { heirs[heir.number] = heir }
        ended = Set(try reader.readArray(of: NodeID.self))
    }
}
