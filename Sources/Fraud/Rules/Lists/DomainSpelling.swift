import CIdn2

/// The two spellings of an international domain: `bücher.example` and `xn--bcher-kva.example`. The functions take a
/// domain or an e-mail address in small letters, and return nil if its domain is not valid.
enum DomainSpelling {
    /// False for an ordinary domain, which has one spelling.
    static func isInternational(_ text: ArraySlice<UInt8>) -> Bool {
        text.indices.contains {
            text[$0] >= 0x80 || text[$0] == UInt8(ascii: "x") && text[$0...].starts(with: "xn--".utf8)
        }
    }

    /// Only decodes Punycode, so the result does not depend on the library's Unicode tables.
    static func unicode(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        convert(text) { idn2_to_unicode_8z8z($0, &$1, 0) }
    }

    static func ascii(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        convert(text) { idn2_to_ascii_8z($0, &$1, Int32(IDN2_NONTRANSITIONAL.rawValue)) }
            // The older standard allows symbols.
            ?? convert(text) { idn2_to_ascii_8z($0, &$1, Int32(IDN2_TRANSITIONAL.rawValue)) }
    }

    private static func convert(
        _ text: ArraySlice<UInt8>, by function: (String, inout UnsafeMutablePointer<CChar>?) -> Int32
    ) -> ArraySlice<UInt8>? {
        let start = text.lastIndex(of: UInt8(ascii: "@")).map { $0 + 1 } ?? text.startIndex
        var output: UnsafeMutablePointer<CChar>?
        guard !text.contains(0), function(String(decoding: text[start...], as: UTF8.self), &output) == 0, let output
        else {
            return nil
        }
        defer { idn2_free(output) }
        return text[..<start] + String(cString: output).utf8
    }
}
