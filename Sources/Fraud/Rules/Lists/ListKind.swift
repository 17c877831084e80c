import Basics
import Events
package import Security

/// The kind of a list's entries. A rule can only look up values of the same kind.
public enum ListKind: UInt8, Sendable, CaseIterable {
    case user = 1
    case merchant, device, country, currency
    case ip, id, text, email, domain, prefix

    /// The name in rules and in the API.
    public var name: String { "\(self)" }

    /// The fields of a payment that entries are compared with.
    public var fields: [String] {
        switch self {
        case .user: ["user_id"]
        case .merchant: ["merchant_id", "merchant"]
        case .device: ["device_id"]
        case .country: ["location"]
        case .currency: ["currency"]
        case .ip: ["ip"]
        case .id, .text, .email, .domain, .prefix: ["fields"]
        }
    }

    public init?(name: some StringProtocol) {
        guard let kind = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = kind
    }

    /// Rules look up texts of a payment in it.
    public var holdsTexts: Bool { rawValue >= Self.ip.rawValue }
    /// An entry matches all that begins with it. The lowest byte of its key is its length.
    var holdsPrefixes: Bool { self == .ip || self == .prefix }
}

/// The entries of the kinds that hold texts.
extension ListKind {
    private static let longestPrefix = 64

    /// What an entry must be.
    package var expectation: String {
        switch self {
        case .ip: IPRange.expectation
        case .email: "an e-mail address; a list of the kind domain holds domains"
        case .domain: "a domain such as example.org"
        case .prefix: "a prefix of at most \(Self.longestPrefix) bytes"
        default: "a text"
        }
    }

    /// The spelling in which the list keeps an entry, and its key. Nil if no payment can match it.
    package func entry(_ text: String, _ hash: SipHash) -> (text: String, key: UInt64)? {
        var form = self == .id ? text[...] : text.lowercased()[...]
        switch self {
        case .ip: return IPRange(text).map { ($0.description, hash.key(of: $0)) }
        case .email: guard form.dropFirst().dropLast().contains("@"), !form.hasPrefix("*@") else { return nil }
        case .domain:
            form = form.drop { "*@.".contains($0) }
            guard form.last != ".", !form.contains(where: { "*@/:,; ".contains($0) }) else { return nil }
        case .prefix:
            while form.last == "*" { form.removeLast() }
            guard 1...Self.longestPrefix ~= form.utf8.count else { return nil }
            return (String(form), hash.key(ofPrefix: ArraySlice(form.utf8)))
        default: break
        }
        return form.isEmpty ? nil : (String(form), hash.key(of: ArraySlice(form.utf8)))
    }
}

extension ValueLists {
    /// Nil if the payment lacks the text.
    func contains(_ operand: TextOperand, of texts: PaymentTexts, in reference: RuleCode.ListReference) -> Bool? {
        guard let given = operand.text(in: texts) else {
            // A guest is on no list, whatever its kind.
            return operand.isPart(.user) || operand.isPart(.merchantID) ? false : nil
        }
        guard
            let place = lists.firstIndex(where: { $0.identifier == reference.identifier && $0.kind == reference.kind })
        else { return false }
        let (keys, lengths, hash) = (lists[place].keys, lists[place].lengths, texts.hash)
        let text = reference.kind == .id ? given : given.lowercased
        switch reference.kind {
        case .ip:
            return operand.address(in: texts).map { address in
                lengths.contains { keys.contains(hash.key(of: IPRange(around: address, bits: $0))) }
            }
        case .prefix: return lengths.contains { $0 <= text.count && keys.contains(hash.key(ofPrefix: text.prefix($0))) }
        case .domain, .email:
            let list = lists[place]
            if list.hasAddress(text, hash) { return true }
            // The stored cells of a counter have counted by the exact spelling.
            if list.kind == .email, !reference.isOfCounter, list.hasAddress(Mailbox.spelling(of: text), hash) {
                return true
            }
            guard DomainSpelling.isInternational(text) else { return false }
            if list.hasAddress(DomainSpelling.unicode(text), hash) { return true }
            // Encoding depends on the library's Unicode tables, which may differ between nodes.
            guard !reference.isOfCounter, let ascii = DomainSpelling.ascii(text) else { return false }
            return list.hasAddress(ascii, hash) || list.hasAddress(DomainSpelling.unicode(ascii), hash)
        default: return keys.contains(hash.key(of: text))
        }
    }
}

extension ValueLists.List {
    /// Whether it has the e-mail address, or as a list of domains its domain or a parent of that.
    fileprivate func hasAddress(_ address: ArraySlice<UInt8>?, _ hash: SipHash) -> Bool {
        guard var text = address else { return false }
        guard kind == .domain else { return keys.contains(hash.key(of: text)) }
        // A domain has at most 253 characters.
        text = text[(text.lastIndex(of: UInt8(ascii: "@")).map { $0 + 1 } ?? text.startIndex)...].suffix(254)
        while !keys.contains(hash.key(of: text)) {
            guard let dot = text.firstIndex(of: UInt8(ascii: ".")) else { return false }
            text = text[(dot + 1)...]
        }
        return true
    }
}

extension SipHash {
    fileprivate func key(of range: IPRange) -> UInt64 { key(of: range.first) << 8 | UInt64(range.bits) }
    fileprivate func key(ofPrefix text: ArraySlice<UInt8>) -> UInt64 { key(of: text) << 8 | UInt64(text.count) }
}
