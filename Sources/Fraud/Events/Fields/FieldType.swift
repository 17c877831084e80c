/// How rules read an own field.
public enum FieldType: String, Sendable, CaseIterable {
    /// A text whose case counts, such as the fingerprint of a card.
    case id
    /// Texts whose case does not count.
    case text, email
    case ip, country, number, boolean

    package var ignoresCase: Bool { self == .text || self == .email }

    /// A number, a boolean or a country as the rules' machine has it; NaN if the text is none.
    package func number(in text: ArraySlice<UInt8>) -> Double {
        switch self {
        case .number: return Self.decimal(text)
        case .boolean:
            if text.elementsEqual("false".utf8) { return 0 }
            return Self.booleans[String(decoding: text.lowercased, as: UTF8.self)] ?? .nan
        case .country:
            return text.withUnsafeBufferPointer { Country.meant(by: $0) }.map { Double($0.rawValue) } ?? .nan
        case .id, .text, .email, .ip: preconditionFailure("\(self) is read as a text")
        }
    }

    package func accepts(_ text: ArraySlice<UInt8>) -> Bool { expectation(unmetBy: text) == nil }

    /// What a value must be, if this one is not that.
    fileprivate func expectation(unmetBy text: ArraySlice<UInt8>) -> String? {
        switch self {
        case .id, .text, .email: nil
        case .ip: IPRange.address(text) == nil ? "an IPv4 or IPv6 address" : nil
        case .country: number(in: text).isNaN ? "a country of ISO 3166" : nil
        case .number: number(in: text).isNaN ? "a number between -10^18 and 10^18" : nil
        case .boolean: number(in: text).isNaN ? "true or false" : nil
        }
    }

    /// Tables have no booleans, so these texts count too.
    private static let booleans: [String: Double] = ["true": 1, "false": 0, "yes": 1, "no": 0, "1": 1, "0": 0]

    private static func decimal(_ text: ArraySlice<UInt8>) -> Double {
        if 1...15 ~= text.count, text.allSatisfy({ $0 &- 0x30 < 10 }) {
            return Double(text.reduce(0) { 10 * $0 + Int($1 & 15) })
        }
        // Double would also take "inf" and "0x10".
        guard text.allSatisfy({ $0 <= 0x39 || $0 | 0x20 == UInt8(ascii: "e") }),
            let value = Double(String(decoding: text, as: UTF8.self)), value.magnitude <= Limits.largestNumber
        else { return .nan }
        return value
    }
}

/// An own field that the rules declare.
public struct DeclaredField: Sendable, Equatable {
    public let name: String
    public let type: FieldType
    package let nameBytes: [UInt8]

    package init(_ name: String, _ type: FieldType) {
        (self.name, self.type, nameBytes) = (name, type, Array(name.utf8))
    }

    /// What the field must be; nil if it is that, empty or absent.
    public func expectation(unmetBy fields: OwnFields) -> String? {
        guard type != .id, !type.ignoresCase else { return nil }
        let place = OwnFields.value(of: nameBytes, in: fields.bytes)
        return place.isEmpty ? nil : type.expectation(unmetBy: fields.bytes[place])
    }
}

extension ArraySlice<UInt8> {
    /// The fingerprint of `lowercased`. Allocates nothing for ASCII.
    package var caselessHash: UInt64 {
        guard allSatisfy({ $0 < 0x80 }) else { return RuleNames.fingerprint(lowercased) }
        return RuleNames.fingerprint(lazy.map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 })
    }

    /// The same UTF-8 in small letters.
    package var lowercased: Self {
        guard contains(where: { $0 &- 0x41 < 26 || $0 >= 0x80 }) else { return self }
        guard contains(where: { $0 >= 0x80 }) else { return map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 }[...] }
        return ArraySlice(String(decoding: self, as: UTF8.self).lowercased().utf8)
    }
}
