import Basics

/// All scenarios, by name.
package enum ScenarioCatalogue {
    package static let all =
        network + processes + disks + databases + checkouts + operations + streams + [changes, mixed, everything]

    package static func named(_ name: String) -> Scenario? { all.first { $0.name == name } }

    /// The scenario of `--nightly`: an hour of `mixed`.
    package static var nightly: Scenario {
        var scenario = mixed
        scenario.milliseconds = 3_600_000
        return scenario
    }

    private static let network: [Scenario] = [
        .repeating(
            "partition-leader", "The leader is cut off from the other nodes.", isQuick: true, for: 2_000...5_000
        ) { _ in .partition(.isolated) },
        .repeating("partition-follower", "A follower is cut off from the other nodes.", for: 2_000...5_000) { _ in
            .partition(.isolated, of: .follower)
        },
        .repeating("partition-everyone", "No node reaches another.", for: 1_000...4_000) { _ in
            .partition(.everyone)
        },
        .repeating("partition-clients", "No client reaches a node.", for: 2_000...10_000) { _ in
            .partition(.clients)
        },
        .repeating("blackhole", "The leader is cut off from nodes and clients.", for: 2_000...5_000) { _ in
            .partition(.blackhole)
        },
        .repeating(
            "one-way", "The leader is heard and hears nothing, or hears and is not heard.", isQuick: true,
            for: 2_000...5_000
        ) { .partition($0.oneIn(2) ? .sendOnly : .receiveOnly) },
        .repeating("bridge", "The leader reaches one follower, and that one reaches both.", for: 2_000...6_000) { _ in
            .partition(.bridge)
        },
        .repeating("flapping", "A node is cut off and connected again and again.", for: 4_000...8_000) {
            .flapping(leaderOrFollower(&$0))
        },
        .repeating("loss", "A share of the packets between nodes is lost.", for: 4_000...8_000) {
            .loss(share: [0.02, 0.1, 0.3].randomElement(using: &$0)!)
        },
        .repeating("slow-link", "Everything that a node sends is limited to a low rate.", for: 3_000...6_000) {
            .slowLink(leaderOrFollower(&$0), kilobitsPerSecond: $0.oneIn(2) ? 64 : 192)
        },
        .repeating(
            "delay", "Everything between the leader and the others arrives late.", hasRelays: true, for: 4_000...8_000
        ) { _ in .delay(.leader, milliseconds: 40, jitter: 20) },
        .repeating(
            "repeats", "Connections break after delivery, so that senders repeat.", hasRelays: true,
            for: 5_000...8_000
        ) { .repeating($0.oneIn(3) ? .follower : .leader, lifeMilliseconds: 1_500) },
    ]

    private static let processes: [Scenario] = [
        .repeating("kill-leader", "The leader is killed, and started again.", isQuick: true, for: 500...4_000) { _ in
            .kill(.leader)
        },
        .repeating("kill-follower", "A follower is killed, and started again.", for: 500...4_000) { _ in
            .kill(.follower)
        },
        .repeating(
            "kill-all", "All nodes and PostgreSQL servers are killed at once.", isQuick: true, for: 300...2_000
        ) { _ in .kill(nil, withPostgres: true) },
        .repeating("pause", "Processes are stopped for a while, and continue.", for: 1_500...5_000) {
            .pause(oneOrSeveral(&$0))
        },
        .repeating("clock-jump", "A node's clock is 100 days wrong for a while.", for: 4_000...6_000) {
            .clockJump(leaderOrFollower(&$0), days: $0.oneIn(3) ? -100 : 100)
        },
    ]

    private static let disks: [Scenario] = [
        .repeating("disk-stall", "A node's disk stalls for a while.", for: 3_000...6_000) {
            .diskStall($0.oneIn(3) ? .follower : .leader)
        },
        .repeating(
            "power-loss", "Nodes end, and what they had not synced is gone.", isQuick: true, for: 300...2_000
        ) { .powerLoss($0.oneIn(3) ? .leader : nil) },
        .repeating("disk-full", "No space is left for a node's data.", dataMegabytes: 400, for: 4_000...8_000) {
            .diskFull(leaderOrFollower(&$0))
        },
        .repeating(
            "disk-full-all", "No node has space left, until payments fail. The status must say so.", dataMegabytes: 400,
            for: 30_000...32_000
        ) { _ in .diskFull(nil) },
        .repeating("bit-flip", "A bit of a node's log is flipped.", for: 3_000...5_000) { _ in
            .bitFlip(.log, of: .follower)
        },
        .repeating("bit-flip-identity", "A bit of a node's identity file is flipped.", for: 3_000...5_000) { _ in
            .bitFlip(.identity, of: .follower)
        },
        .repeating("bit-flip-checkpoint", "A bit of a node's newest checkpoint is flipped.", for: 3_000...5_000) {
            _ in .bitFlip(.checkpoint, of: .follower)
        },
        .repeating(
            "bit-flip-snapshot", "A bit of a snapshot is flipped that a node is installing.", for: 3_000...5_000
        ) { _ in .bitFlip(.snapshot, of: .follower) },
        .repeating("wiped-disk", "A node loses all its data, and is replaced.", for: 1_000...3_000) {
            .wipedDisk(leaderOrFollower(&$0))
        },
    ]

    private static let databases: [Scenario] = [
        .repeating("kill-postgres", "PostgreSQL servers are killed.", isQuick: true, for: 500...4_000) {
            .killPostgres(oneOrSeveral(&$0))
        },
        Scenario(name: "database-full", summary: "No space is left for a node's PostgreSQL.", databaseMegabytes: 600) {
            $0.then(.databaseFull(leaderOrFollower(&$1)), for: 4_000...8_000)
        },
        .repeating(
            "changed-row", "Somebody changes a row in one PostgreSQL, which is then repaired.", for: 20_000...25_000
        ) {
            .changedRow(leaderOrFollower(&$0))
        },
        .repeating("locked-table", "Another client locks a node's table.", for: 3_000...6_000) {
            .lockedTable(leaderOrFollower(&$0))
        },
        .repeating("no-connections", "Other clients have all connections of a PostgreSQL.", for: 3_000...6_000) {
            .noConnections(leaderOrFollower(&$0))
        },
        .repeating("older-postgres", "A node's PostgreSQL goes back to an older copy.", for: 500...1_500) {
            .olderPostgres(leaderOrFollower(&$0))
        },
    ]

    /// Clients must not notice that one PostgreSQL is away.
    private static let checkouts = [
        Scenario(
            name: "checkout", summary: "Each PostgreSQL is frozen, and killed, for 30 s at 200 checkouts a second.",
            checkoutsPerSecond: 200, demandsContinuity: true, latencyLimitMilliseconds: 500, milliseconds: 180_000
        ) { sequence, _ in
            let targets = TestCluster.Layout.founders.indices.map(FaultTarget.inTurn)
            for target in targets { sequence.then(.freezePostgres(target), for: 30_000...30_000) }
            for target in targets { sequence.then(.killPostgres(target), for: 30_000...30_000) }
        },
        Scenario(
            name: "checkout-short", summary: "The leader's PostgreSQL is frozen, and killed. No checkout may fail.",
            demandsContinuity: true, milliseconds: 10_000
        ) { sequence, _ in
            // Longer than the deadline of a request, so that one that waits for the database fails.
            sequence.then(.freezePostgres(.leader), for: 5_500...6_000, rest: 200...400)
            sequence.then(.killPostgres(.leader), for: 2_000...2_500)
        },
    ]

    private static let operations: [Scenario] = [
        .repeating("transfer", "The leadership is handed over.", for: 300...1_500) {
            .transfer(count: Int.random(in: 1...3, using: &$0))
        },
        .repeating("maintenance", "The leader goes into maintenance.", for: 2_000...4_000) { _ in .maintenance() },
        .repeating("remove-and-add", "A member is removed, and added again with an empty disk.", for: 1_000...3_000) {
            _ in .removeAndAdd()
        },
    ]

    /// Payments that come in through Kafka, and alerts that go out.
    private static let streams = [
        Scenario(
            name: "kafka",
            summary: "Payments and outcomes come through Kafka, and decisions go out, during kills and partitions.",
            usesKafka: true, hasOwnTopics: true, receivesAlerts: true, milliseconds: 30_000
        ) { sequence, random in
            sequence.shuffled(
                [
                    (.kill(.leader), 500...4_000),
                    (.kill(.follower), 500...4_000),
                    (.killPostgres(leaderOrFollower(&random)), 500...4_000),
                    (.partition(.isolated), 2_000...5_000),
                    // Long enough for its connections to the brokers to time out.
                    (.partition(.blackhole), 8_000...10_000),
                ], using: &random)
        },
        Scenario(
            name: "kafka-volume",
            summary: "300,000 payments come through Kafka, each exactly once, while nodes are killed and stopped.",
            usesKafka: true, streamedPerSecond: 1_250, receivesAlerts: true, milliseconds: 240_000
        ) { sequence, random in
            sequence.shuffled(
                [
                    (.kill(.leader), 1_000...11_000),
                    (.kill(.follower), 1_000...11_000),
                    (.killPostgres(leaderOrFollower(&random)), 500...4_000),
                    // A leader wakes up with records that its successor has long stored.
                    (.pause(leaderOrFollower(&random)), 9_000...12_000),
                ], using: &random)
        },
        Scenario(
            name: "postgres-away",
            summary: "One PostgreSQL is away for a minute, while 5,000 payments a second come through Kafka.",
            usesKafka: true, streamedPerSecond: 5_000, milliseconds: 62_500
        ) { sequence, _ in
            let rest = max(1_000, sequence.milliseconds - sequence.at)
            sequence.then(.killPostgres(.follower), for: rest...rest + 2_000)
        },
        Scenario(
            name: "alerts", summary: "Alerts go out while one leader after the other is lost.", receivesAlerts: true
        ) { sequence, random in
            sequence.shuffled(
                [
                    (.kill(.leader), 500...4_000),
                    (.pause(.leader), 1_500...5_000),
                    (.partition(.blackhole), 2_000...5_000),
                    (.transfer(), 300...1_500),
                ], using: &random)
        },
    ]

    private static func leaderOrFollower(_ random: inout SeededRandom) -> FaultTarget {
        random.oneIn(2) ? .leader : .follower
    }

    /// Nil stands for several nodes.
    private static func oneOrSeveral(_ random: inout SeededRandom) -> FaultTarget? {
        [.leader, .follower, nil].randomElement(using: &random)!
    }

    // MARK: Several faults at once

    /// Operators' changes don't wait until all is well.
    private static let changes = Scenario(
        name: "changes", summary: "Members are removed and added, and leaders hand over, during other faults.",
        milliseconds: 60_000
    ) { sequence, random in
        let isOfMembers = random.oneIn(2)
        let target = leaderOrFollower(&random)
        // While a member is removed, the last three would end with its process or its PostgreSQL.
        let fault: ClusterFault =
            switch Int.random(in: 0..<(isOfMembers ? 10 : 13), using: &random) {
            case 0: .partition(.isolated, of: target)
            case 1: .partition(.blackhole, of: target)
            case 2: .partition(.sendOnly, of: target)
            case 3: .partition(.receiveOnly, of: target)
            case 4: .partition(.bridge)
            case 5: .flapping(target)
            case 6: .loss(share: 0.1)
            case 7: .slowLink(target, kilobitsPerSecond: 192)
            case 8: .diskStall(target)
            // A dead node is not the member that is removed.
            case 9: .kill(target)
            case 10: .pause(target)
            case 11: .killPostgres(target)
            default: .lockedTable(target)
            }
        sequence.then(fault, for: 3_000...5_000, rest: 4_000...7_000)
        sequence.during(isOfMembers ? .removeAndAdd() : .transfer(), for: 500...1_500)
    }

    /// Each new feature joins it, as a duty of the `Office`.
    private static let everything = Scenario(
        name: "everything", summary: "All features are at work during kills, cuts, wrong clocks and full disks.",
        dataMegabytes: 400, databaseMegabytes: 600, hasOffice: true, usesKafka: true, hasOwnTopics: true,
        receivesAlerts: true,
        milliseconds: 120_000
    ) { sequence, random in
        func any() -> FaultTarget { leaderOrFollower(&random) }
        let faults: [ClusterFault] = [
            .kill(any()), .kill(nil, withPostgres: true), .pause(any()), .partition(.blackhole, of: any()),
            .killPostgres(any()), .transfer(), .clockJump(any(), days: 100), .diskFull(any()), .databaseFull(any()),
            .changedRow(any()), .freezePostgres(any()), .overload,
        ]
        // A short run has some of them.
        for fault in faults.shuffled(using: &random) where sequence.at < sequence.milliseconds {
            sequence.then(fault, for: 2_500...5_000)
        }
    }

    /// All faults that leave disks intact, in any order, sometimes two at once.
    private static let mixed = Scenario(
        name: "mixed", summary: "All kinds of faults, sometimes two at once.", milliseconds: 120_000
    ) { sequence, random in
        let target = leaderOrFollower(&random)
        let fault: ClusterFault =
            switch Int.random(in: 0..<17, using: &random) {
            case 0: .partition(.isolated, of: target)
            case 1: .partition(.blackhole, of: target)
            case 2: .partition(.sendOnly, of: target)
            case 3: .partition(.receiveOnly, of: target)
            case 4: .partition(.bridge)
            case 5: .partition(.everyone)
            case 6: .flapping(target)
            case 7: .loss(share: 0.1)
            case 8: .slowLink(target, kilobitsPerSecond: 128)
            case 9: .kill(target)
            case 10: .kill(nil, withPostgres: true)
            case 11: .pause(random.oneIn(3) ? nil : target)
            case 12: .diskStall(target)
            case 13: .powerLoss(random.oneIn(2) ? nil : target)
            case 14: .killPostgres(random.oneIn(3) ? nil : target)
            case 15: .partition(.clients)
            default: .lockedTable(target)
            }
        sequence.then(fault, for: 1_500...5_000, rest: 4_000...7_000)
        // The second fault needs no operator's change, and shows its effect within a short time. It would have none on
        // a process that is ended or stopped, and must not end what the first one does to a PostgreSQL.
        guard fault.occupied != .process, random.oneIn(3) else { return }
        let node = FaultTarget.node(Int.random(in: 1...3, using: &random))
        let isOfNetwork = fault.occupied == .postgres || random.oneIn(2)
        sequence.during(isOfNetwork ? .partition(.isolated, of: node) : .killPostgres(node), for: 500...1_500)
    }
}
