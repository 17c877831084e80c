import Basics
import CChaosShims
import Foundation

/// Each node in a network namespace, the clients in another one, and a bridge between them in a third, so that the
/// machine's own network stays untouched. All names begin with `rdc` and the cluster's number, by which leftovers are
/// found.
///
/// Packets are dropped where they arrive: the sender does not notice, as with a broken cable. Rules are removed by the
/// name that they were added under.
package struct NamespaceNetwork: ClusterNetwork {
    private let number: Int
    private let places: [Place]

    package init(number: Int, nodes: [Int]) {
        self.number = number
        places = nodes.map { .node($0) } + [.client]
    }

    private var bridgeSpace: String { "rdc\(number)-b" }

    private func space(_ place: Place) -> String {
        switch place {
        case .node(let node): "rdc\(number)-\(node)"
        case .client: "rdc\(number)-c"
        }
    }

    package func address(_ place: Place) -> String {
        switch place {
        case .node(let node): "10.213.\(number).\(node)"
        case .client: "10.213.\(number).200"
        }
    }

    package func prefix(_ place: Place) -> [String] { ["nsenter", "--net=/run/netns/\(space(place))"] }

    package func enterClientNetwork() throws {
        let code = redoubt_enter_network_namespace("/run/netns/\(space(.client))")
        guard code == 0 else { throw ChaosError.system("entering the clients' network", code: code) }
    }

    package func setUp() async throws {
        try await SystemCommand.run(["ip", "netns", "add", bridgeSpace])
        try await ip(bridgeSpace, "link", "add", "bridge", "type", "bridge")
        try await ip(bridgeSpace, "link", "set", "bridge", "up")
        for place in places {
            let space = space(place)
            try await SystemCommand.run(["ip", "netns", "add", space])
            try await ip(bridgeSpace, "link", "add", space, "type", "veth", "peer", "name", "eth0", "netns", space)
            try await ip(bridgeSpace, "link", "set", space, "master", "bridge", "up")
            try await ip(space, "addr", "add", "\(address(place))/24", "dev", "eth0")
            try await ip(space, "link", "set", "lo", "up")
            try await ip(space, "link", "set", "eth0", "up")
            // A restored cluster's PostgreSQLs listen there, and an outgoing connection could have taken their ports.
            try await SystemCommand.run([
                "ip", "netns", "exec", space, "sh", "-c",
                "echo 54330-54349 >/proc/sys/net/ipv4/ip_local_reserved_ports",
            ])
        }
    }

    package func tearDown() async throws {
        for space in try await leftSpaces() {
            let pids = try await SystemCommand.run(["ip", "netns", "pids", space])
            for pid in pids.split(whereSeparator: \.isWhitespace).compactMap({ Int32($0) }) {
                try await ChildProcess(pid: pid)?.kill()
            }
            try await SystemCommand.run(["ip", "netns", "delete", space])
        }
    }

    /// The namespaces of this cluster's number that exist.
    private func leftSpaces() async throws -> [String] {
        try await SystemCommand.run(["ip", "netns", "list"]).split(separator: "\n").compactMap { line in
            line.split(separator: " ").first.map(String.init)
        }.filter { $0.hasPrefix("rdc\(number)-") }
    }

    /// This share of what one place sends to another disappears.
    package func drop(_ name: String, from: Place, to: Place, share: Double) async throws {
        var rule = ["-s", address(from), "-m", "comment", "--comment", name]
        if share < 1 { rule += ["-m", "statistic", "--mode", "random", "--probability", "\(share)"] }
        // Before the rules of longer faults: the packets that a rule matches prove its effect, and those have matched
        // theirs.
        try await iptables(to, ["-I", "INPUT"] + rule + ["-j", "DROP"])
    }

    package func cut(_ name: String, from: Place, to: Place) async throws {
        try await drop(name, from: from, to: to, share: 1)
    }

    package func cutBothWays(_ name: String, _ one: Place, _ other: Place) async throws {
        try await cut(name, from: one, to: other)
        try await cut(name, from: other, to: one)
    }

    /// Limits the rate of everything that a node sends.
    package func slow(_ node: Int, kilobitsPerSecond: Int) async throws {
        try await SystemCommand.run(
            prefix(.node(node)) + [
                "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", "\(kilobitsPerSecond)kbit", "burst",
                "16kb", "latency", "200ms",
            ])
    }

    package func unslow(_ node: Int) async throws {
        try await SystemCommand.run(prefix(.node(node)) + ["tc", "qdisc", "del", "dev", "eth0", "root"])
    }

    /// The number of packets that had to wait because of the limit.
    package func waits(_ node: Int) async throws -> Int {
        let text = try await SystemCommand.run(prefix(.node(node)) + ["tc", "-s", "qdisc", "show", "dev", "eth0"])
        let words = text.split { " \n,".contains($0) }
        guard let place = words.firstIndex(of: "overlimits"), place + 1 < words.count else { return 0 }
        return Int(words[place + 1]) ?? 0
    }

    /// Removes all rules of that name, and returns the number of packets that they matched.
    package func restore(_ name: String) async throws -> Int {
        var matched = 0
        for place in places {
            for rule in try await rules(name, at: place) {
                matched += rule.packets
                // By its content: its number changes when another fault's rules come or go.
                try await iptables(place, ["-D", "INPUT"] + rule.words)
            }
        }
        return matched
    }

    /// The number of packets that the rules of that name have matched.
    package func packets(_ name: String) async throws -> Int {
        var matched = 0
        for place in places { matched += try await rules(name, at: place).reduce(0) { $0 + $1.packets } }
        return matched
    }

    private func rules(_ name: String, at place: Place) async throws -> [(words: [String], packets: Int)] {
        // -A INPUT -s 10.213.0.2/32 -m comment --comment NAME -c PACKETS BYTES -j DROP
        let list = try await iptables(place, ["-vS", "INPUT"])
        return list.split(separator: "\n").compactMap { line in
            var words = line.split(separator: " ").map(String.init)
            guard words.contains(name), let counts = words.firstIndex(of: "-c"), counts + 2 < words.count,
                let packets = Int(words[counts + 1])
            else { return nil }
            words.removeSubrange(counts...counts + 2)
            return (Array(words.dropFirst(2)), packets)
        }
    }

    @discardableResult
    private func iptables(_ place: Place, _ words: [String]) async throws -> String {
        try await SystemCommand.run(prefix(place) + ["iptables", "-w", "5"] + words)
    }

    private func ip(_ space: String, _ words: String...) async throws {
        try await SystemCommand.run(["ip", "-n", space] + words)
    }
}
