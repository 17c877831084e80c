/// Which connections a partition cuts.
package enum PartitionShape: String, Sendable, CaseIterable {
    /// The node hears no other node, and none hears it.
    case isolated
    /// As `isolated`, and its clients don't reach it either.
    case blackhole
    /// The node is heard, and hears nothing.
    case sendOnly = "send-only"
    /// The node hears, and is not heard.
    case receiveOnly = "receive-only"
    /// The node reaches one of the others, and that one reaches both.
    case bridge
    /// No node reaches another.
    case everyone
    /// No client reaches a node; the nodes reach each other.
    case clients
}

extension ClusterFault {
    /// Connections between nodes are cut and, where the shape says so, those to their clients.
    package static func partition(_ shape: PartitionShape, of target: FaultTarget = .leader) -> ClusterFault {
        let isOfAll = shape == .everyone || shape == .clients
        let name = "partition-\(shape.rawValue)" + (isOfAll ? "" : "-\(target.word)")
        return ClusterFault(name, needs: [.network]) { site in
            let network = try site.cluster.namespaces()
            let node = try await site.node(target)
            let others = site.cluster.others(than: node)
            // One end of a bridge can't reach the leader, whichever node leads.
            site.excuse(isOfAll ? site.cluster.nodes : shape == .bridge ? [node, others[0]] : [node])
            site.atEnd { _ = try await network.restore(site.tag) }
            switch shape {
            case .isolated, .blackhole:
                for other in others { try await network.cutBothWays(site.tag, .node(node), .node(other)) }
                if shape == .blackhole { try await network.cutBothWays(site.tag, .node(node), .client) }
            case .sendOnly:
                for other in others { try await network.cut(site.tag, from: .node(other), to: .node(node)) }
            case .receiveOnly:
                for other in others { try await network.cut(site.tag, from: .node(node), to: .node(other)) }
            case .bridge:
                try await network.cutBothWays(site.tag, .node(node), .node(others[0]))
            case .everyone:
                for (one, other) in site.cluster.pairs {
                    try await network.cut(site.tag, from: .node(one), to: .node(other))
                }
            case .clients:
                for node in site.cluster.nodes { try await network.cutBothWays(site.tag, .node(node), .client) }
            }
            return {
                let packets = try await network.packets(site.tag)
                return packets > 0 ? "\(packets) packets lost, node \(node)" : nil
            }
        }
    }

    /// A node is cut off and connected again and again, for shorter and for longer than an election takes.
    static func flapping(_ target: FaultTarget) -> ClusterFault {
        ClusterFault("flapping-\(target.word)", needs: [.network]) { site in
            let network = try site.cluster.namespaces()
            let node = try await site.victim(target)
            let flapping = Task {
                var random = site.random
                var packets = 0
                while !Task.isCancelled {
                    for other in site.cluster.nodes where other != node {
                        try await network.cutBothWays(site.tag, .node(node), .node(other))
                    }
                    try? await Task.sleep(for: .milliseconds(Int.random(in: 100...1_500, using: &random)))
                    packets += try await network.restore(site.tag)
                    try? await Task.sleep(for: .milliseconds(Int.random(in: 100...1_000, using: &random)))
                }
                return packets
            }
            site.atEnd {
                flapping.cancel()
                _ = try? await flapping.value
                _ = try await network.restore(site.tag)
            }
            return {
                flapping.cancel()
                let packets = try await flapping.value
                return packets > 0 ? "\(packets) packets lost, node \(node)" : nil
            }
        }
    }

    /// A share of the packets between nodes is lost, 0 to 1.
    static func loss(share: Double) -> ClusterFault {
        ClusterFault("loss-\(Int(share * 100))-percent", needs: [.network]) { site in
            let network = try site.cluster.namespaces()
            // Up to 5 % TCP is quick enough for every deadline; with more, connections stall for seconds.
            if share > 0.05 { site.excuse(site.cluster.nodes) }
            site.atEnd { _ = try await network.restore(site.tag) }
            for (one, other) in site.cluster.pairs {
                try await network.drop(site.tag, from: .node(one), to: .node(other), share: share)
            }
            return {
                let packets = try await network.packets(site.tag)
                return packets > 0 ? "\(packets) packets lost" : nil
            }
        }
    }

    /// Everything that a node sends is limited to a low rate.
    static func slowLink(_ target: FaultTarget, kilobitsPerSecond: Int) -> ClusterFault {
        ClusterFault("slow-\(kilobitsPerSecond)-kbit-\(target.word)", needs: [.network]) { site in
            let network = try site.cluster.namespaces()
            let node = try await site.victim(target)
            site.atEnd { try await network.unslow(node) }
            try await network.slow(node, kilobitsPerSecond: kilobitsPerSecond)
            return {
                let waits = try await network.waits(node)
                return waits > 0 ? "\(waits) packets waited, node \(node)" : nil
            }
        }
    }

    /// Everything between a node and the others arrives late, in its order. Needs a scenario with relays.
    /// - Parameters:
    ///   - milliseconds: in each direction, 0...60,000.
    ///   - jitter: more or less, drawn for every piece; 0...`milliseconds`.
    static func delay(_ target: FaultTarget, milliseconds: Int, jitter: Int) -> ClusterFault {
        let settings = RelaySettings(delayMilliseconds: milliseconds, jitterMilliseconds: jitter)
        return relayed("delay-\(milliseconds)-ms-\(target.word)", target, settings, \.delayedPieces) { count, node in
            "\(count) pieces came \(milliseconds - jitter) to \(milliseconds + jitter) ms late, node \(node)"
        }
    }

    /// A node's connections break right after something was delivered. The senders don't learn that it was delivered:
    /// they connect and send it again. Needs a scenario with relays.
    ///
    /// Doubling packets instead would do nothing: TCP drops the second copy, and TLS takes it for an attack.
    /// - Parameter lifeMilliseconds: how old connections become, half as much more or less; 1...3,600,000.
    static func repeating(_ target: FaultTarget, lifeMilliseconds: Int) -> ClusterFault {
        let settings = RelaySettings(lifeMilliseconds: lifeMilliseconds)
        return relayed("repeating-\(target.word)", target, settings, \.brokenConnections) { count, node in
            "\(count) connections broke after something was delivered, node \(node)"
        }
    }

    /// The relays of a node follow these settings. No node is excused: everything arrives, and nothing may fail.
    private static func relayed(
        _ name: String, _ target: FaultTarget, _ settings: RelaySettings,
        _ count: @escaping @Sendable (RelayStatus) -> Int, words: @escaping @Sendable (Int, Int) -> String
    ) -> ClusterFault {
        ClusterFault(name) { site in
            let node = try await site.node(target)
            let before = try site.cluster.countAtRelays(of: node, count)
            site.atEnd { try await site.cluster.setRelays(of: node, RelaySettings()) }
            try await site.cluster.setRelays(of: node, settings)
            return {
                let met = try site.cluster.countAtRelays(of: node, count) - before
                return met > 0 ? words(met, node) : nil
            }
        }
    }
}
