/// How long this node has not heard from a leader, and when it campaigns.
struct ElectionTimer: Sendable {
    /// Ticks since this node heard the leader, gave a vote, or began a round of votes.
    private(set) var elapsed = 0
    /// Drawn for each wait from one to one and a fifth election timeouts, so that two nodes that collided once do not
    /// collide forever. The range can be this narrow, because when two nodes ask at the same time, one gives way.
    private var timeout: Int
    /// The connection to the leader broke, and the leader was not heard since. It is not protected from candidates.
    private(set) var isLeaderLost = false
    private var succession: Succession?
    /// Whether this node has already given way since it last heard a leader or gave a vote.
    private var hasGivenWay = false

    /// The survivors of a lost leader take turns. Each campaigns again at its next turn: when the first one asks,
    /// another may not know of the loss yet, or may have the longer log.
    private struct Succession {
        var ticksToTurn: Int
        let period: Int
        /// After that only the ordinary timeout counts.
        var ticksLeft: Int
    }

    init(electionTicks: Int, random: inout SplitMix64) {
        timeout = Self.draw(electionTicks, using: &random)
    }

    private static func draw(_ electionTicks: Int, using random: inout SplitMix64) -> Int {
        electionTicks + random.next(below: electionTicks / 5 + 1)
    }

    /// Starts another wait. A succession goes on.
    mutating func restart(electionTicks: Int, random: inout SplitMix64) {
        elapsed = 0
        isLeaderLost = false
        timeout = Self.draw(electionTicks, using: &random)
    }

    mutating func leaderHeard() {
        elapsed = 0
        isLeaderLost = false
        endSearch()
    }

    mutating func leaderLost() { isLeaderLost = true }

    /// This node's first turn comes in `ticks`, then every `period`, for as long as an ordinary timeout would last.
    mutating func leaderLost(turnIn ticks: Int, every period: Int) {
        isLeaderLost = true
        succession = Succession(ticksToTurn: ticks, period: period, ticksLeft: timeout)
    }

    /// Another node asks for votes: this one waits for `ticks`, but only once, because the other one repeats its
    /// request and may be unable to win.
    /// - Returns: whether it waits.
    mutating func giveWay(_ ticks: Int) -> Bool {
        if hasGivenWay { return false }
        hasGivenWay = true
        timeout = max(timeout, elapsed + ticks)
        if let turn = succession?.ticksToTurn { succession!.ticksToTurn = max(turn, ticks) }
        return true
    }

    /// There is a leader, or an election, which gets the time of an ordinary timeout.
    mutating func endSearch() {
        succession = nil
        hasGivenWay = false
    }

    /// A tick passes. True when it is time to campaign.
    mutating func tick() -> Bool {
        elapsed += 1
        if var succession {
            succession.ticksToTurn -= 1
            succession.ticksLeft -= 1
            let isTurn = succession.ticksToTurn <= 0
            if isTurn { succession.ticksToTurn = succession.period }
            self.succession = succession.ticksLeft > 0 ? succession : nil
            if isTurn { return true }
        }
        return elapsed >= timeout
    }
}
