import Identity
import Raft
import TestSupport
import Testing

@Suite struct BootClaimTests {
    /// A cluster that has run for a while.
    private func settled(_ count: Int, fallbackTicks: Int? = nil) -> SimulatedNetwork {
        let network = SimulatedNetwork(count, fallbackTicks: fallbackTicks)
        for number in network.numbers { network.start(number) }
        network.run(100)
        #expect(network.running == network.numbers)
        return network
    }

    private func permutations(_ numbers: [UInt64]) -> [[UInt64]] {
        guard numbers.count > 1 else { return [numbers] }
        return numbers.flatMap { first in permutations(numbers.filter { $0 != first }).map { [first] + $0 } }
    }

    @Test(arguments: [1, 3, 5], [0, 1, 7, 60])
    func `all founders together found a new cluster, in any order and at any pace`(count: Int, rounds: Int) {
        for order in permutations(founders(count).members.map(\.number)) {
            let network = SimulatedNetwork(count)
            for number in order {
                network.start(number)
                network.run(rounds)
            }
            network.run(60)
            #expect(network.running == network.numbers, "\(order)")
            #expect(network.foundings.sorted() == network.numbers, "\(order)")
            #expect(network.violations.isEmpty && network.ended.isEmpty, "\(order)")
            #expect(network.numbers.allSatisfy { network[$0].name.life == 0 })
        }
    }

    /// The third founder is late, and the first one has founded with the second before that one has heard from it.
    @Test(arguments: [(1, 2, .claiming), (2, 2, .joining), (1, 3, .joining)] as [(UInt64, UInt64, BootClaim.State)])
    func `a founder that waits for this node counts as empty`(boot: UInt64, witness: UInt64, expected: BootClaim.State)
        throws
    {
        let first = NodeID(number: 1)
        let options = BootClaim.Options(
            askTicks: 5, patienceTicks: 1, renewalTicks: 50, settleTicks: 5, fallbackTicks: nil, randomSeed: 1)
        var second = BootClaim(unborn: 2, clusterID: "c", founding: founders(3), mayFound: true, options: options)
        _ = second.start()
        _ = second.step(.tick)
        guard case .ask(_, .unborn(_, let nonce))? = second.step(.connected(first)).first else {
            Issue.record("it has not asked")
            return
        }
        let record = BootRecord(node: first, boot: boot, nonce: 7, witnesses: [NodeID(number: witness)])
        _ = second.step(.asked(BootAsk(subject: .claim(record), records: []), from: first))
        let answer = BootAnswer(nonce: nonce, verdict: .exists(known: nil, isFounder: true), records: [])
        _ = second.step(.answered(answer, from: first))
        #expect(second.state == expected)
    }

    @Test func `a majority of empty directories founds a cluster, fewer wait`() {
        let network = SimulatedNetwork(5)
        network.start(1)
        network.start(4)
        network.run(200)
        #expect(network.foundings.isEmpty)
        network.start(2)
        network.run(60)
        #expect(network.running == [1, 2, 4])
    }

    @Test(arguments: [1, 2, 3] as [UInt64], [1, 2, 3] as [UInt64])
    func `one emptied node of three never founds a cluster, and begins a new life`(wiped: UInt64, reached: UInt64) {
        guard wiped != reached else { return }
        let network = settled(3)
        let founded = network.foundings.count
        network.stop(wiped)
        network[wiped].disk = SimulatedNetwork.Disk()
        for other in network.numbers where other != reached && other != wiped { network.cut(wiped, other) }
        network.start(wiped)
        network.run(100)
        #expect(network.foundings.count == founded)
        #expect(network[wiped].isRunning)
        #expect(network[wiped].name.life != 0)
        #expect(network.ended.map(\.number) == [wiped])
        #expect(network.ended[0].reason.contains("its data directory is empty"))
    }

    @Test func `one emptied node of three that reaches no other does nothing`() {
        let network = settled(3)
        network.stop(2)
        network[2].disk = SimulatedNetwork.Disk()
        network.cut(1, 2)
        network.cut(2, 3)
        network.start(2)
        network.run(500)
        #expect(network.running == [1, 3])
        #expect(network[2].claim?.state == .asking)
        #expect(network[2].claim?.waitingFor == "this node's data directory is empty; waiting to hear from n1, n3")
    }

    @Test(arguments: [1, 3] as [UInt64])
    func `an older directory is recognized, whichever peer it reaches`(reached: UInt64) {
        let network = settled(3)
        network.stop(2)
        let copy = network[2].disk
        network.start(2)
        network.run(100)
        network.stop(2)
        network[2].disk = copy
        network.cut(2, reached == 1 ? 3 : 1)
        network.start(2)
        network.run(10)
        #expect(network.violations.isEmpty)
        #expect(network.ended.map(\.number) == [2, 2])
        #expect(network.ended[0].reason.contains("this data directory has come to"))
        network.heal()
        network.run(60)
        #expect(network[2].isRunning && network[2].name.life != 0)
    }

    @Test func `an older directory doesn't start if the reachable peers can't know a newer one`() {
        let network = settled(3)
        let copy = network[2].disk
        // n2 continues with n3 alone; then n3 is away, n2 is set back, and n1, which knows no newer boot, is back.
        network.stop(1)
        network.run(100)
        #expect(network.running == [2, 3])
        network.stop(2)
        network.stop(3)
        network[2].disk = copy
        network.start(1)
        network.start(2)
        network.run(500)
        #expect(!network[2].isRunning)
        #expect(network.violations.isEmpty)
        network.start(3)
        network.run(100)
        #expect(network.violations.isEmpty)
        #expect(network.ended.map(\.number) == [2, 2])
    }

    @Test func `a copy of a running node's directory is recognized after the next renewal`() {
        let network = settled(3)
        let copy = network[2].disk
        network.run(40)
        network.stop(2)
        network[2].disk = copy
        network.start(2)
        network.run(10)
        #expect(network.ended.map(\.number) == [2, 2])
        #expect(network.violations.isEmpty)
    }

    @Test(arguments: [3, 5]) func `all nodes restart at once`(count: Int) {
        let network = settled(count)
        for _ in 0..<5 {
            for number in network.numbers { network.stop(number) }
            for number in network.numbers { network.start(number) }
            network.run(5)
            #expect(network.running == network.numbers)
        }
        #expect(network.ended.isEmpty && network.violations.isEmpty)
    }

    @Test func `after two of three have failed together, one waits for the other, unless it has a fallback time`() {
        for fallbackTicks in [nil, 50] {
            let network = settled(3, fallbackTicks: fallbackTicks)
            network.stop(2)
            network.stop(3)
            network.start(2)
            network.run(40)
            #expect(network.running == [1])
            #expect(network[2].claim?.waitingFor?.hasPrefix("waiting for n3 to know boot") == true)
            network.run(20)
            #expect(network.running == (fallbackTicks == nil ? [1] : [1, 2]))
            network.start(3)
            network.run(10)
            #expect(network.running == [1, 2, 3])
        }
    }

    @Test func `a node that stays away is replaced as a witness, so that another one can restart`() {
        let network = settled(3)
        network.stop(3)
        network.run(50)
        network.stop(2)
        network.start(2)
        network.run(3)
        #expect(network.running == [1, 2])
        #expect(network.violations.isEmpty)
    }

    @Test func `a renewal that too few witnesses have recorded does not replace them`() {
        let network = settled(5)
        #expect(network[2].disk.identity?.record.witnesses == [1, 3, 4, 5].map { NodeID($0) })
        let boot = network[2].claim?.knownBoot
        for other in [3, 4, 5] as [UInt64] { network.cut(2, other) }
        network.run(100)
        #expect(network[2].disk.identity?.record.witnesses == [1, 3, 4, 5].map { NodeID($0) })
        #expect(network[2].claim?.knownBoot == boot)
    }

    @Test func `a node does not wait for a witness that lost its disk`() {
        let network = settled(3)
        network.stop(3)
        network.stop(2)
        network[3].disk = SimulatedNetwork.Disk()
        network.start(3)
        network.start(2)
        network.run(100)
        #expect(network.running == [1, 2, 3])
        #expect(network[2].name.life == 0)
        #expect(network[3].name.life != 0)
        #expect(network.violations.isEmpty)
    }

    @Test func `the directory of a replaced life learns of the new one`() {
        let network = settled(3)
        network.stop(2)
        let old = network[2].disk
        network[2].disk = SimulatedNetwork.Disk()
        network.start(2)
        network.run(60)
        let heir = network[2].name
        network.stop(2)
        network[2].disk = old
        network.start(2)
        network.run(60)
        #expect(network.ended.map(\.number) == [2, 2, 2])
        #expect(network.ended[1].reason.contains("under another life, as \(heir)"))
        #expect(network.violations.isEmpty)
    }

    @Test func `a second process with a copy of the same directory is stopped`() {
        let options = BootClaim.Options(
            askTicks: 1, patienceTicks: 1, renewalTicks: 100, settleTicks: 100, fallbackTicks: nil, randomSeed: 1)
        var other = options
        other.randomSeed = 2
        let stored = NodeIdentity(
            clusterID: "blue", record: BootRecord(node: NodeID(1), boot: 4, nonce: 4, witnesses: [NodeID(2)]),
            founding: founders(3))
        var register = BootRegister()
        var outcomes: [BootClaim.State] = []
        for options in [options, other] {
            var claim = BootClaim(stored: stored, membership: founders(3), options: options)
            _ = claim.start()
            for case .ask(let peer, let subject) in claim.step(.connected(NodeID(2))) {
                let (answer, _) = register.answer(
                    BootAsk(subject: subject, records: []), as: .member(founders(3)))
                _ = claim.step(.answered(answer, from: peer))
            }
            outcomes.append(claim.state)
        }
        #expect(outcomes == [.running, .stale])
    }

    /// Witnesses follow the members, so the memberships that an old copy knows don't matter.
    @Test func `a removed member that does not know of its removal confirms no older directory`() {
        let network = settled(5)
        network.stop(2)
        let copy = network[2].disk
        network.start(2)
        network.run(100)
        // n1 and n3 are replaced; an old copy of n2 then reaches only the members of its own time.
        for number in [1, 3] as [UInt64] {
            network.stop(number)
            network[number].disk = SimulatedNetwork.Disk()
            network.start(number)
            network.run(100)
        }
        network.stop(2)
        network[2].disk = copy
        for other in [1, 3] as [UInt64] { network.cut(2, other) }
        network.cut(2, 5)
        network.start(2)
        network.run(100)
        #expect(!network[2].isRunning || network[2].name.life != 0)
        #expect(network.violations.isEmpty)
    }
}

@Suite struct BootClaimCourseTests {
    /// Up to a minority of the disks is emptied or set back before the cluster settles again.
    @Test(arguments: [3, 5]) func `no sequence of failures lets an older disk continue its old life`(count: Int) {
        var setBack = 0
        var wiped = 0
        var endings = 0
        for seed: UInt64 in seeds(count == 3 ? 100 : 50) {
            let network = SimulatedNetwork(count, seed: seed)
            var copies: [UInt64: [SimulatedNetwork.Disk]] = [:]
            for number in network.numbers { network.start(number) }
            network.run(80)
            for _ in 0..<6 {
                var faults = (count - 1) / 2
                for _ in 0..<150 {
                    let number = network.numbers.randomElement(using: &network.random)!
                    let node = network[number]
                    switch Int.random(in: 0..<100, using: &network.random) {
                    case 0..<30: network.step(node, .tick)
                    case 30..<80:
                        if !network.flights.isEmpty {
                            network.deliver(Int.random(in: 0..<network.flights.count, using: &network.random))
                        }
                    case 80..<84: network.stop(number)
                    case 84..<92: network.start(number)
                    case 92..<94: network.cut(number, number % UInt64(count) + 1)
                    case 94..<95: network.heal()
                    case 95..<97: copies[number, default: []].append(node.disk)
                    case 97..<98: if !network.flights.isEmpty { network.flights.removeFirst() }
                    default:
                        guard faults > 0 else { continue }
                        network.stop(number)
                        if Bool.random(using: &network.random) {
                            node.disk = SimulatedNetwork.Disk()
                            wiped += 1
                        } else if let copy = copies[number]?.randomElement(using: &network.random) {
                            node.disk = copy
                            setBack += 1
                        } else {
                            continue
                        }
                        faults -= 1
                    }
                }
                network.heal()
                for number in network.numbers { network.start(number) }
                network.run(120)
                #expect(network.running == network.numbers, "seed \(seed)")
                #expect(network.violations.isEmpty, "seed \(seed)")
                if network.running != network.numbers || !network.violations.isEmpty { return }
            }
            endings += network.ended.count
        }
        // A run without failures proves nothing.
        #expect(setBack > 10)
        #expect(wiped > 10)
        #expect(endings > 20)
    }
}
