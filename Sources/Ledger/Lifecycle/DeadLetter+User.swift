import Basics
import Detection
import FoundationEssentials
package import Security

extension DeadLetter {
    /// Whether it is a record of this user, as far as anybody can know of a record that could not be read.
    ///
    /// The record's key or its `user_id` decides. If it has no `user_id`, any text or word in it may be the id.
    package func concerns(
        _ userKeys: [UInt64], in partition: StreamPartition, _ sealer: Sealer, _ blindIndex: BlindIndex
    ) -> Bool {
        if let transactionID {
            let plain = try? sealer.open(content, associatedData: transactionID.withBigEndianBytes(Array.init))
            let event = try? plain?.withUnsafeBytes { try TransactionBody.decodeEvent($0) }
            return event.map { userKeys.contains($0.userKey) } ?? false
        }
        guard let record = try? DeadLetterContent(opening: content, at: offset, of: partition, sealer) else {
            return false
        }
        let key = String(decoding: record.key ?? [], as: UTF8.self)
        // An envelope has the hash as its key.
        if key.utf8.count == 16, let hash = UInt64(key, radix: 16), userKeys.contains(hash) { return true }
        return ([key] + Self.possibleUsers(in: record.value ?? [])).contains {
            userKeys.contains(blindIndex.index($0.inNormalForm, in: .user))
        }
    }

    /// The values of `user_id` in JSON, which may be broken. If there are none, all quoted texts, fields and words.
    package static func possibleUsers(in value: [UInt8]) -> [String] {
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
        let named = zip(texts, texts.dropFirst()).filter { $0.0 == "user_id" }.map(\.1)
        return named.isEmpty || value.first(where: { $0 > 0x20 }) != UInt8(ascii: "{") ? texts : named
    }
}
