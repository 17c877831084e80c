import CICU

/// What ICU takes a text's encoding for.
///
/// ICU recognises an encoding of several bytes by its structure, and one of single bytes by its languages. A table's header
/// and its statuses are English in any encoding, so they make nearly every table look like Windows-1252. For single bytes
/// ICU therefore gets only the words that are not ASCII.
struct EncodingGuess {
    /// ICU gives this much to a text that fits an encoding's structure.
    private static let structuralConfidence = 80
    /// ICU gives this much to any text that is merely possible.
    private static let noConfidence = 10
    /// Among fewer different characters, as in "Café" or "£5", ICU finds no language.
    private static let fewCharacters = 3
    private static let western = "windows-1252"
    private static let space = UInt8(ascii: " ")

    private let name: String
    private let confidence: Int

    /// Nil if ICU is unsure.
    static func certainName(of text: ArraySlice<UInt8>, isLast: Bool) -> String? {
        let guesses = all(for: text)
        // Text in UTF-8 may fit other structures too. With a few damaged bytes its confidence is lower, but still above this.
        if guesses.contains(where: { $0.name == "UTF-8" && $0.confidence > 15 }) { return "UTF-8" }
        if let best = guesses.first, best.confidence >= structuralConfidence, !best.isOfSingleBytes { return best.name }
        // ICU passes over a character that the end of the piece has cut.
        if !isLast, text.dropLast(3).allSatisfy({ $0 < 0x80 }) { return "UTF-8" }
        let phrases = phrasesBeyondASCII(in: text)
        // A file that is partly UTF-8 is refused at its first other line.
        if 2 * phrases.count(where: { String(validating: $0, as: UTF8.self) != nil }) >= max(phrases.count, 1) {
            return "UTF-8"
        }
        let words = [space] + phrases.flatMap { $0 + [space] }
        let name = certainName(ofWords: words)
        return name == western && !areWestern(words) ? nil : name
    }

    /// ICU knows no Baltic, DOS or Mac code page, and takes them for Windows-1252. Their letters then are bytes without a
    /// meaning, signs within words, or the Icelandic ð and þ.
    private static func areWestern(_ words: [UInt8]) -> Bool {
        let text = String(decoding: decoded(words, from: western), as: UTF8.self)
        return !text.contains(#/[\u{80}-\u{9F}ðþÐÞ]|[A-Za-z][„”‚ƒ†‡ˆ‰Ž³¹¿¯][a-z]/#)
    }

    private static func certainName(ofWords words: [UInt8]) -> String? {
        // ICU's doubt does not matter for letters such as ä and é, which its usual candidates share.
        let candidates = [western, "windows-1250", "windows-1254"]
        if Set(candidates.map { decoded(words, from: $0) }).count == 1 { return western }
        let guesses = all(for: words[...]).filter { $0.isOfSingleBytes && $0.confidence > noConfidence }
        guard let best = guesses.first else {
            return Set(words.filter { $0 >= 0x80 }).count <= fewCharacters ? western : nil
        }
        let tied = guesses.filter { $0.confidence == best.confidence }
        if tied.contains(where: { $0.name == western || $0.name == "ISO-8859-1" }) { return western }
        // ICU names a part of ISO 8859 unless it sees a byte that only Windows has, and their letters differ.
        let rival = guesses.dropFirst().first?.confidence ?? noConfidence
        return best.name.hasPrefix("windows-") && best.confidence >= max(50, 2 * rival) ? best.name : nil
    }

    private static func decoded(_ bytes: [UInt8], from encoding: String) -> [UInt8] {
        var text: [UInt8] = []
        try? TextDecoder(encoding: encoding)?.decode(bytes[...], isLast: true, into: &text)
        return text
    }

    private var isOfSingleBytes: Bool { ["ISO-8859-", "windows-", "KOI8"].contains(where: name.hasPrefix) }

    /// The best first.
    private static func all(for text: ArraySlice<UInt8>) -> [EncodingGuess] {
        var found = [redoubt_encoding_guess](repeating: redoubt_encoding_guess(), count: 32)
        let count = text.withUnsafeBytes {
            redoubt_detect_encoding($0.baseAddress, Int32(clamping: $0.count), &found, 32)
        }
        return found.prefix(Int(count)).map {
            EncodingGuess(name: String(cString: $0.name), confidence: Int($0.confidence))
        }
    }

    /// Each once. A phrase is a run of letters and spaces.
    private static func phrasesBeyondASCII(in text: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        let phrases = text.split { $0 < 0x80 && $0 != space && !(0x61...0x7A).contains($0 | 0x20) }
        var seen: Set<ArraySlice<UInt8>> = []
        return phrases.filter { $0.contains { $0 >= 0x80 } && seen.insert($0).inserted }
    }
}
