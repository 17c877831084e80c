import Events

/// `mentions`: whether a text has a word of a name, as an e-mail address usually has one of its owner's.
///
/// Addresses spell names without accents, in one of two ways: Müller becomes muller or mueller. The tables are our own,
/// so that counters get the same answer on every node.
enum NameMention {
    /// Shorter words, such as "de", occur by chance.
    private static let shortestWord = 3
    private static let plain = letters([
        "a": "àáâãäåāăąạảấầẩẫậắằẳẵặ", "ae": "æ", "c": "çćč", "d": "ďđð", "e": "èéêëēėęěẹẻẽếềểễệ", "g": "ğģ",
        "i": "ìíîïīįıĩỉị", "k": "ķ", "l": "ĺļľł", "n": "ñńņň", "o": "òóôõöøōőơọỏốồổỗộớờởỡợ", "oe": "œ", "r": "ŕř",
        "s": "śşšș", "ss": "ß", "t": "ţťț", "th": "þ", "u": "ùúûüūůűųũưụủứừửữự", "y": "ýÿỳỵỷỹ", "z": "źżž",
        "": "'’\u{307}",
    ])
    private static let doubled = plain.merging(letters(["ae": "ä", "oe": "öø", "ue": "ü", "aa": "å"])) { _, own in own }

    static func occurs(_ name: ArraySlice<UInt8>, in text: ArraySlice<UInt8>) -> Bool {
        [plain, doubled].contains { table in
            let text = respelled(text, by: table)
            let words = respelled(name, by: table).split { $0 < 0x80 && !(UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0) }
            let long = words.filter { $0.count >= shortestWord }
            return (long.isEmpty ? words : long).contains { text.end(of: $0) != nil }
        }
    }

    private static func respelled(_ text: ArraySlice<UInt8>, by table: [Unicode.Scalar: String]) -> ArraySlice<UInt8> {
        guard text.contains(where: { $0 >= 0x80 || $0 == UInt8(ascii: "'") }) else { return text.lowercased }
        return String(decoding: text.lowercased, as: UTF8.self).unicodeScalars.flatMap {
            (table[$0] ?? String($0)).utf8
        }[...]
    }

    private static func letters(_ groups: KeyValuePairs<String, String>) -> [Unicode.Scalar: String] {
        Dictionary(uniqueKeysWithValues: groups.flatMap { group in group.value.unicodeScalars.map { ($0, group.key) } })
    }
}
