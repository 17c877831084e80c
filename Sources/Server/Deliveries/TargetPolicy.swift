import Glibc

/// The addresses that webhooks may use. Permission to create a webhook must not give access to what only this node can
/// reach: the machine itself, its neighbours, a cloud's metadata service.
public struct TargetPolicy: Sendable, Equatable {
    /// Whether `http` is allowed too.
    public var allowsPlainHTTP: Bool
    /// Allowed ranges that are not public.
    public var allowedRanges: [NetworkRange]

    public init(allowsPlainHTTP: Bool = false, allowedRanges: [NetworkRange] = []) {
        self.allowsPlainHTTP = allowsPlainHTTP
        self.allowedRanges = allowedRanges
    }

    /// Why connections to the address are not allowed; nil if they are.
    public func objection(to address: NetworkAddress) -> String? {
        if allowedRanges.contains(where: { $0.contains(address) }) { return nil }
        if let range = Self.special.first(where: { $0.range.contains(address) }) {
            return "\(address) is \(range.meaning)"
        }
        // All other IPv4 addresses are public. Of IPv6 only global unicast addresses are.
        if address.bytes.count == 16, !Self.globalUnicast.contains(address) {
            return "\(address) is not a public address"
        }
        return nil
    }

    private static let globalUnicast = NetworkRange("2000::/3")!

    /// Source: the IANA registries of special-purpose addresses for IPv4 and IPv6 (RFC 6890 and its updates).
    private static let special: [(range: NetworkRange, meaning: String)] = [
        ("0.0.0.0/8", "of this network"), ("10.0.0.0/8", "private"),
        ("100.64.0.0/10", "shared by a provider's customers"),
        ("127.0.0.0/8", "this machine's own"), ("169.254.0.0/16", "link-local"), ("172.16.0.0/12", "private"),
        ("192.0.0.0/24", "for protocols"), ("192.0.2.0/24", "for documentation"), ("192.88.99.0/24", "for relays"),
        ("192.168.0.0/16", "private"), ("198.18.0.0/15", "for benchmarks"), ("198.51.100.0/24", "for documentation"),
        ("203.0.113.0/24", "for documentation"), ("224.0.0.0/4", "multicast"), ("240.0.0.0/4", "reserved"),
        ("::/128", "no address"), ("::1/128", "this machine's own"), ("fe80::/10", "link-local"),
        ("fc00::/7", "private"),
        ("ff00::/8", "multicast"), ("2001::/23", "for protocols"), ("2001:db8::/32", "for documentation"),
        ("3fff::/20", "for documentation"),
        // These contain an IPv4 address, which could be any.
        ("64:ff9b::/96", "a translation of IPv4"), ("64:ff9b:1::/48", "a translation of IPv4"),
        ("2002::/16", "a translation of IPv4"),
    ].map { (NetworkRange($0.0)!, $0.1) }
}

/// An IPv4 or IPv6 address. An IPv4 address in IPv6 form (`::ffff:10.0.0.1`) counts as the IPv4 address, because
/// connections to it go there.
public struct NetworkAddress: Hashable, Sendable, CustomStringConvertible {
    /// 4 or 16, in network order.
    public let bytes: [UInt8]

    public init(bytes: [UInt8]) {
        precondition(bytes.count == 4 || bytes.count == 16, "an address has 4 or 16 bytes")
        let mapped: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]
        self.bytes = bytes.count == 16 && bytes.starts(with: mapped) ? Array(bytes[12...]) : bytes
    }

    /// Accepts four decimal numbers and the forms of RFC 4291, without brackets and zones. Nil for anything else,
    /// including other old notations of IPv4.
    public init?(_ text: String) {
        var four = in_addr()
        var six = in6_addr()
        if inet_pton(AF_INET, text, &four) == 1 {
            self.init(bytes: withUnsafeBytes(of: four) { Array($0) })
        } else if inet_pton(AF_INET6, text, &six) == 1 {
            self.init(bytes: withUnsafeBytes(of: six) { Array($0) })
        } else {
            return nil
        }
    }

    public var description: String {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let family = bytes.count == 4 ? AF_INET : AF_INET6
        precondition(inet_ntop(family, bytes, &text, socklen_t(text.count)) != nil, "an address can be written")
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}

/// A range of addresses such as `10.0.0.0/8`.
public struct NetworkRange: Hashable, Sendable, CustomStringConvertible {
    public let address: NetworkAddress
    /// How many leading bits all addresses have in common.
    public let prefix: Int

    /// `address/prefix`; without a prefix it is a single address. Nil if it is invalid or bits after the prefix are
    /// set.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let address = NetworkAddress(String(parts[0])) else { return nil }
        let bits = address.bytes.count * 8
        var prefix = bits
        if parts.count == 2 {
            guard let number = Int(parts[1]), (0...bits).contains(number), String(number) == parts[1] else {
                return nil
            }
            prefix = number
        }
        self.address = address
        self.prefix = prefix
        guard Self.keep(prefix, of: address.bytes) == address.bytes else { return nil }
    }

    public func contains(_ other: NetworkAddress) -> Bool {
        other.bytes.count == address.bytes.count && Self.keep(prefix, of: other.bytes) == address.bytes
    }

    public var description: String { "\(address)/\(prefix)" }

    private static func keep(_ prefix: Int, of bytes: [UInt8]) -> [UInt8] {
        bytes.enumerated().map { place, byte in
            let bits = max(0, min(8, prefix - place * 8))
            return byte & ~UInt8(truncatingIfNeeded: 0xff >> bits)
        }
    }
}
