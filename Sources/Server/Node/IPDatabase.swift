import CMaxMind
import Detection
import Ledger

/// An MMDB file with facts about IP addresses, as it was when it was opened.
final class IPDatabase: @unchecked Sendable {
    struct Fault: Error, CustomStringConvertible {
        let path: String
        let reason: String

        var description: String { "the IP database \(path) can't be read: \(reason)" }
    }

    private static let maximumBytes = 1 << 30
    private static let maximumProviderBytes = 256

    let path: String
    private let handle: OpaquePointer

    init(path: String) throws(Fault) {
        var reason: UnsafePointer<CChar>?
        guard let handle = redoubt_mmdb_open(path, Self.maximumBytes, &reason) else {
            throw Fault(path: path, reason: String(cString: reason!))
        }
        self.path = path
        self.handle = handle
    }

    deinit { redoubt_mmdb_close(handle) }

    func facts(about address: String) throws(Fault) -> IPFacts {
        var found = redoubt_mmdb_facts()
        defer { withExtendedLifetime(self) {} }
        if let reason = redoubt_mmdb_find(handle, address, &found) {
            throw Fault(path: path, reason: String(cString: reason))
        }
        // Files have ZZ or a dash for an unknown country.
        let country = Self.text(found.country).flatMap { CountryTag($0) }.flatMap {
            Country.isAssigned($0) ? $0.code : nil
        }
        var facts = IPFacts(country: country, provider: Self.text(found.provider))
        facts.network = found.network == 0 ? nil : found.network
        // A file of flags lists only the addresses that have one.
        func flag(_ kind: UInt32) -> Bool? { (found.flags | kinds) & kind == 0 ? nil : found.flags & kind != 0 }
        facts.isVPN = flag(REDOUBT_MMDB_VPN)
        facts.isTor = flag(REDOUBT_MMDB_TOR)
        facts.isHosting = flag(REDOUBT_MMDB_HOSTING)
        return facts
    }

    private var kinds: UInt32 { redoubt_mmdb_kinds(handle) }

    /// The own fields that a sample of its records gives.
    var fieldNames: [String] {
        let bits = [
            REDOUBT_MMDB_COUNTRY, REDOUBT_MMDB_PROVIDER, REDOUBT_MMDB_NETWORK, REDOUBT_MMDB_VPN, REDOUBT_MMDB_TOR,
            REDOUBT_MMDB_HOSTING,
        ]
        return zip(IPFacts.fieldNames, bits).filter { _, bit in kinds & bit != 0 }.map { name, _ in name }
    }

    private static func text(_ text: redoubt_mmdb_text) -> String? {
        guard let bytes = text.bytes else { return nil }
        let whole = String(decoding: UnsafeRawBufferPointer(start: bytes, count: text.length), as: UTF8.self)
        return whole.bounded(toBytes: maximumProviderBytes)
    }
}
