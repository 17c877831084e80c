import Basics
import Detection
import FoundationEssentials
package import Security

/// An erasure must also delete the customer's dead letters. Most of those are records that could not be parsed, so this
/// extension collects every text in them that may be a customer's id, and compares its keyed hash.
extension DeadLetter {
    /// The encodings in which a customer's id is looked for. Each case includes those before it. All nodes must erase
    /// the same letters, so a stored erasure keeps the search that it had when it was written.
    package enum Search: Comparable, Sendable {
        case utf8
        /// UTF-16 and UTF-32.
        case wideEncodings
        /// Strings in Avro's binary encoding.
        case avroStrings
    }

    /// The reasons of letters that may hold Avro which no schema has turned into JSON.
    private static let binaryReasons = ["unknown_schema", "binary_format"]
    private static let longestAvroID = 256
    /// An envelope's key is the keyed hash of its customer, in so many hexadecimal digits.
    private static let envelopeKeyDigits = 16
    private static let space = UInt8(ascii: " ")

    /// Avro writes a length in groups of seven bits, lowest first. The high bit of a byte says that another follows.
    private enum AvroLength {
        static let continuationBit: UInt8 = 0x80
        static let valueMask: UInt8 = 0x7F
        static let bitsPerByte = 7
    }

    private static let byteOrderMark: UInt32 = 0xFEFF
    private static let asciiWithoutZero: Range<UInt32> = 1..<0x80
    /// A text without a byte order mark must begin with so many ASCII characters to count as UTF-16 or UTF-32.
    private static let leadingASCIICount = 2

    /// Whether the letter holds a record of this user, as far as that can be known of a record that could not be read.
    ///
    /// The record's key or its `user_id` decides. If it has no `user_id`, any text or word in it may be the id.
    package func concerns(
        _ userKeys: [UInt64], in partition: StreamPartition, _ sealer: Sealer, _ blindIndex: BlindIndex,
        search: Search = .avroStrings
    ) -> Bool {
        users(in: partition, sealer, blindIndex, search: search).contains(where: userKeys.contains)
    }

    /// How a record without a customer, such as an outcome or a label, names its payment.
    package func paymentNames(in partition: StreamPartition, _ sealer: Sealer) -> [String] {
        guard transactionID == nil,
            let record = try? DeadLetterContent(opening: content, at: offset, of: partition, sealer),
            let notes = record.notes, notes.customer == nil
        else { return [] }
        return notes.paymentNames.map(\.inNormalForm)
    }

    /// Handles a letter whose record was unread at an erasure. If the record only names a payment that is not stored,
    /// it may be the erased customer's, and no later erasure could find it. So the letter keeps only its offset.
    func withoutUnownedRecord(in partition: StreamPartition, _ sealer: Sealer) -> DeadLetter {
        guard reason == Self.unknownTransaction, !paymentNames(in: partition, sealer).isEmpty else { return self }
        return DeadLetter(
            offset: offset, reason: reason,
            detail: "its payment is not stored. The record is not kept, because it may be an erased customer's",
            content: DeadLetterContent.notKept.seal(at: offset, of: partition, sealer))
    }

    /// The keyed hashes of all ids that may be its user's.
    func users(
        in partition: StreamPartition, _ sealer: Sealer, _ blindIndex: BlindIndex, search: Search = .avroStrings
    ) -> [UInt64] {
        if let transactionID {
            let plain = try? sealer.open(content, associatedData: transactionID.withBigEndianBytes(Array.init))
            let event = try? plain?.withUnsafeBytes { try TransactionBody.decodeEvent($0) }
            return event.map { [blindIndex.customer(of: $0, transactionID)] } ?? []
        }
        guard let record = try? DeadLetterContent(opening: content, at: offset, of: partition, sealer) else {
            return []
        }
        let hash = record.key.flatMap { key in
            key.count == Self.envelopeKeyDigits ? UInt64(String(decoding: key, as: UTF8.self), radix: 16) : nil
        }
        var texts = record.possibleUsers(readsUTF16: search >= .wideEncodings)
        if search >= .avroStrings, Self.binaryReasons.contains(reason) {
            texts += [record.key, record.value].flatMap { Self.avroStrings(in: $0 ?? []) }
        }
        return (hash.map { [$0] } ?? []) + texts.map { blindIndex.index($0.inNormalForm, in: .user) }
    }

    /// Without the schema, a string is any text that follows its own length. Avro writes twice the length, in seven bits
    /// a byte.
    package static func avroStrings(in bytes: [UInt8]) -> [String] {
        bytes.indices.compactMap { index in
            let hasTwoBytes = bytes[index] >= AvroLength.continuationBit && index + 1 < bytes.count
            let highBits = hasTwoBytes ? Int(bytes[index + 1]) << AvroLength.bitsPerByte : 0
            let written = Int(bytes[index] & AvroLength.valueMask) + highBits
            let start = index + (hasTwoBytes ? 2 : 1)
            let length = written / 2
            guard written.isMultiple(of: 2), 1...longestAvroID ~= length, start + length <= bytes.count else {
                return nil
            }
            let text = bytes[start..<start + length]
            return text.allSatisfy { $0 >= space } ? String(validating: text, as: UTF8.self) : nil
        }
    }

    /// The text of UTF-16 or UTF-32 that has a byte order mark or begins with ASCII; nil for other bytes.
    fileprivate static func text(inWideEncoding bytes: [UInt8]) -> String? {
        let utf32Width = MemoryLayout<UTF32.CodeUnit>.size
        let utf16Width = MemoryLayout<UTF16.CodeUnit>.size
        for (width, isBigEndian) in [(utf32Width, false), (utf32Width, true), (utf16Width, false), (utf16Width, true)] {
            func unit(_ index: Int) -> UInt32 {
                let own = bytes[index * width..<(index + 1) * width]
                return (isBigEndian ? Array(own) : own.reversed()).reduce(0) { $0 << UInt8.bitWidth | UInt32($1) }
            }
            let count = bytes.count / width
            guard count >= leadingASCIICount else { continue }
            let beginsWithASCII = (0..<leadingASCIICount).allSatisfy { asciiWithoutZero ~= unit($0) }
            guard beginsWithASCII || unit(0) == byteOrderMark else { continue }
            let units = (0..<count).map(unit).drop { $0 == byteOrderMark }
            return width == utf32Width
                ? String(decoding: units, as: UTF32.self) : String(decoding: units.map { UInt16($0) }, as: UTF16.self)
        }
        return nil
    }

    /// The values of `user_id` in JSON, which may be broken. If there are none, all quoted texts, fields and words.
    package static func possibleUsers(in value: [UInt8]) -> [String] {
        let texts = texts(in: value)
        let named = zip(texts, texts.dropFirst()).compactMap { name, next in name == "user_id" ? next : nil }
        return named.isEmpty || value.first(where: { $0 > space }) != UInt8(ascii: "{") ? texts : named
    }

    /// All quoted texts in the bytes, and the fields and words between them.
    static func texts(in value: [UInt8]) -> [String] {
        let quote = UInt8(ascii: "\"")
        let backslash = UInt8(ascii: "\\")
        var texts: [String] = []
        var rest = value[...]
        func add(_ bytes: ArraySlice<UInt8>) {
            let unescaped =
                bytes.contains(backslash)
                ? try? JSONDecoder().decode(String.self, from: Data([quote] + bytes + [quote])) : nil
            texts.append(unescaped ?? String(decoding: bytes, as: UTF8.self))
        }
        while !rest.isEmpty {
            let bare = rest.prefix { $0 != quote }
            for field in bare.split(whereSeparator: { $0 < space || ",;{}[]".utf8.contains($0) }) {
                let words = field.split { " :=".utf8.contains($0) }
                words.forEach(add)
                if words.count > 1 { add(field) }
            }
            rest = rest.dropFirst(bare.count + 1)
            var length = 0
            while length < rest.count, rest[rest.startIndex + length] != quote {
                // A backslash escapes the next byte, which may be a quote.
                length += rest[rest.startIndex + length] == backslash ? 2 : 1
            }
            if length > 0 { add(rest.prefix(length)) }
            rest = rest.dropFirst(length + 1)
        }
        return texts
    }
}

extension DeadLetterContent {
    /// The texts that may be the customer's id: the record's key, and candidates from its value.
    package func possibleUsers(readsUTF16: Bool = true) -> [String] {
        let key = key ?? []
        let value = value ?? []
        var texts = [String(decoding: key, as: UTF8.self)]
        if readsUTF16, let wide = DeadLetter.text(inWideEncoding: key) { texts.append(wide) }
        let wide = readsUTF16 ? DeadLetter.text(inWideEncoding: value) : nil
        let content = wide.map { Array($0.utf8) } ?? value
        guard let notes, notes.isMapped else { return texts + DeadLetter.possibleUsers(in: content) }
        // Where a mapping has found the customer, the key does not count, because it may be an order's number.
        if let customer = notes.customer { return [customer] }
        texts += DeadLetter.texts(in: content) + headers.map { String(decoding: $0.value ?? [], as: UTF8.self) }
        // A key or a string may hold JSON.
        return texts + texts.filter { $0.hasPrefix("{") }.flatMap { DeadLetter.texts(in: Array($0.utf8)) }
    }
}
