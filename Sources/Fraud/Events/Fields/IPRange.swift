import Glibc

/// The IP addresses that share their first bits. IPv4 addresses have the form that IPv6 gives them.
package struct IPRange: Sendable, Equatable, CustomStringConvertible {
    package let first: UInt128
    /// 0...128.
    package let bits: Int

    package init(around address: UInt128, bits: Int) { (first, self.bits) = (address & ~(UInt128.max >> bits), bits) }

    /// What one household or small office gets: a /24 of IPv4, a /64 of IPv6.
    package init(networkOf address: UInt128) { self.init(around: address, bits: Self.isIPv4(address) ? 120 : 64) }

    /// One address, or a range such as "192.0.2.0/24".
    package init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let most = text.contains(":") ? 128 : 32
        guard let address = Self.address(ArraySlice(parts[0].utf8)), let bits = parts.count > 1 ? Int(parts[1]) : most,
            0...most ~= bits
        else { return nil }
        self.init(around: address, bits: bits + 128 - most)
    }

    /// A /24 or /64, given as such or by one of its addresses. Nil for a range of another size.
    package init?(network text: String) {
        guard let range = IPRange(text) else { return nil }
        let network = IPRange(networkOf: range.first)
        guard range.bits == 128 || range == network else { return nil }
        self = network
    }

    package static let expectation = "an IP address or a range such as 192.0.2.0/24"

    package func contains(_ address: UInt128) -> Bool { IPRange(around: address, bits: bits) == self }

    /// The shortest spelling.
    package var description: String {
        let isShort = Self.isIPv4(first)
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        withUnsafeBytes(of: first.bigEndian) {
            _ = inet_ntop(isShort ? AF_INET : AF_INET6, $0.baseAddress! + (isShort ? 12 : 0), &text, 46)
        }
        let address = String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
        return bits == 128 ? address : "\(address)/\(isShort ? bits - 96 : bits)"
    }

    /// Nil if the text is no address.
    package static func address(_ text: ArraySlice<UInt8>) -> UInt128? { text.withUnsafeBytes { address(in: $0) } }

    package static func address(in text: UnsafeRawBufferPointer) -> UInt128? {
        guard text.count <= 45, !text.contains(0) else { return nil }
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 46) { terminated in
            for (place, byte) in text.enumerated() { terminated[place] = CChar(truncatingIfNeeded: byte) }
            terminated[text.count] = 0
            var (short, long): (UInt32, UInt128) = (0, 0)
            if inet_pton(AF_INET, terminated.baseAddress, &short) == 1 {
                return 0xFFFF << 32 | UInt128(short.bigEndian)
            }
            return inet_pton(AF_INET6, terminated.baseAddress, &long) == 1 ? long.bigEndian : nil
        }
    }

    private static func isIPv4(_ address: UInt128) -> Bool { address >> 32 == 0xFFFF }
}
