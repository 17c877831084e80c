import Basics
import Detection
import FoundationEssentials
package import Security

extension DeadLetter {
    /// The encodings in which a customer's id is looked for. Each has those before it. All nodes must erase the same
    /// letters, so an erasure searches as the version in which it was made.
    package enum Search: Comparable, Sendable {
        case utf8
        /// UTF-16 and UTF-32, since version 0.3.
        case wideEncodings
        /// Since version 0.5.
        case avroStrings
    }

    /// The reasons of letters that may hold Avro which no schema has turned into JSON.
    private static let binaryReasons = ["unknown_schema", "binary_format"]
    private static let longestAvroID = 256

    /// Whether it is a record of this user, as far as anybody can know of a record that could not be read.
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

    /// For a letter that was unread at an erasure. If it only names a payment that is not there, it may be the erased
    /// customer's, and no later erasure could find it. So it keeps only its place in the stream.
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
        // An envelope has the hash as its key.
        let hash = record.key.flatMap { $0.count == 16 ? UInt64(String(decoding: $0, as: UTF8.self), radix: 16) : nil }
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
            let hasTwoBytes = bytes[index] >= 0x80 && index + 1 < bytes.count
            let written = Int(bytes[index] & 0x7F) + (hasTwoBytes ? Int(bytes[index + 1]) << 7 : 0)
            let start = index + (hasTwoBytes ? 2 : 1)
            let length = written / 2
            guard written.isMultiple(of: 2), 1...longestAvroID ~= length, start + length <= bytes.count else {
                return nil
            }
            let text = bytes[start..<start + length]
            return text.allSatisfy { $0 >= 0x20 } ? String(validating: text, as: UTF8.self) : nil
        }
    }

    /// The text of UTF-16 or UTF-32 that has a byte order mark or begins with ASCII; nil for other bytes.
    fileprivate static func text(inWideEncoding bytes: [UInt8]) -> String? {
        for (width, isBigEndian) in [(4, false), (4, true), (2, false), (2, true)] {
            func unit(_ place: Int) -> UInt32 {
                let own = bytes[place * width..<(place + 1) * width]
                return (isBigEndian ? Array(own) : own.reversed()).reduce(0) { $0 << 8 | UInt32($1) }
            }
            let count = bytes.count / width
            guard count >= 2, (0..<2).allSatisfy({ 1..<0x80 ~= unit($0) }) || unit(0) == 0xFEFF else { continue }
            let units = (0..<count).map(unit).drop { $0 == 0xFEFF }
            return width == 4
                ? String(decoding: units, as: UTF32.self) : String(decoding: units.map { UInt16($0) }, as: UTF16.self)
        }
        return nil
    }

    /// The values of `user_id` in JSON, which may be broken. If there are none, all quoted texts, fields and words.
    package static func possibleUsers(in value: [UInt8]) -> [String] {
        let texts = texts(in: value)
        let named = zip(texts, texts.dropFirst()).filter { $0.0 == "user_id" }.map(\.1)
        return named.isEmpty || value.first(where: { $0 > 0x20 }) != UInt8(ascii: "{") ? texts : named
    }

    fileprivate static func texts(in value: [UInt8]) -> [String] {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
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
            for field in bare.split(whereSeparator: { $0 < 0x20 || ",;{}[]".utf8.contains($0) }) {
                let words = field.split { " :=".utf8.contains($0) }
                words.forEach(add)
                if words.count > 1 { add(field) }
            }
            rest = rest.dropFirst(bare.count + 1)
            var length = 0
            while length < rest.count, rest[rest.startIndex + length] != quote {
                length += rest[rest.startIndex + length] == backslash ? 2 : 1
            }
            if length > 0 { add(rest.prefix(length)) }
            rest = rest.dropFirst(length + 1)
        }
        return texts
    }
}

extension DeadLetterContent {
    /// Its key, and what may be the customer in its value.
    package func possibleUsers(readsUTF16: Bool = true) -> [String] {
        let (key, value) = (key ?? [], value ?? [])
        var texts = [String(decoding: key, as: UTF8.self)]
        if readsUTF16, let wide = DeadLetter.text(inWideEncoding: key) { texts.append(wide) }
        let wide = readsUTF16 ? DeadLetter.text(inWideEncoding: value) : nil
        let content = wide.map { Array($0.utf8) } ?? value
        guard let notes, notes.isMapped else { return texts + DeadLetter.possibleUsers(in: content) }
        // The key may be an order's number.
        if let customer = notes.customer { return [customer] }
        texts += DeadLetter.texts(in: content) + headers.map { String(decoding: $0.value ?? [], as: UTF8.self) }
        // A key or a string may hold JSON.
        return texts + texts.filter { $0.hasPrefix("{") }.flatMap { DeadLetter.texts(in: Array($0.utf8)) }
    }
}
