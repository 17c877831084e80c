/// The spelling in which names and ids are stored and compared: Unicode's normal form C, without white space and
/// invisible characters at the ends, and with one space for each white space within. Case counts.
public enum NormalForm {
    /// Whether the text certainly has this form, as most texts have. Cheap.
    public static func holds(for text: UnsafeBufferPointer<UInt8>) -> Bool {
        guard let first = text.first, let last = text.last else { return true }
        guard first > 0x20, last > 0x20 else { return false }
        var previous: UInt8 = 0
        for byte in text {
            // Beyond ASCII, only the letters from U+00C0 to U+02FF, which begin with 0xC3...0xCB, need no closer look.
            if byte > 0xCB || byte == 0xC2 || (byte == 0x20 && previous == 0x20) { return false }
            previous = byte
        }
        return true
    }
}

extension String {
    /// This text in `NormalForm`.
    public var inNormalForm: String {
        var text = self
        if text.withUTF8({ NormalForm.holds(for: $0) }) { return text }
        // What the standard library compares texts by.
        let composed = String(decoding: text._nfcCodeUnits, as: UTF8.self).unicodeScalars
        guard let first = composed.firstIndex(where: { !$0.isInvisible }),
            let last = composed.lastIndex(where: { !$0.isInvisible })
        else { return "" }
        var normal = String.UnicodeScalarView()
        for scalar in composed[first...last] {
            // Control characters stay: no name or id may have them.
            let isSpace = scalar.properties.isWhitespace && scalar.properties.generalCategory != .control
            if !isSpace { normal.append(scalar) } else if normal.last != " " { normal.append(" ") }
        }
        return String(normal)
    }
}

extension Unicode.Scalar {
    /// White space, a byte-order mark, a mark of direction and the like. Tags, which can end an emoji, are not.
    fileprivate var isInvisible: Bool {
        properties.isWhitespace || (properties.generalCategory == .format && value < 0xE0000)
    }
}
