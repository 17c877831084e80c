/// The texts that cells refer to by number. Writers list them in the order of first use, so the frequent ones come
/// early. Those stay in memory, and the others go to a temporary file.
struct SharedStrings {
    private static let bytesInMemory = 16 << 20

    private var offsets: [UInt32] = [0]
    private var early: [UInt8] = []
    private var late: TemporaryFile?

    mutating func read(_ xml: XMLCursor) throws(TableError) {
        var text: [UInt8] = []
        var unwritten: [UInt8] = []
        var size = 0
        while try xml.find("si", in: 1) {
            try xml.readRichText(into: &text)
            size += text.count
            guard size <= 1 << 30, offsets.count <= 16_000_000 else {
                throw TableError("the workbook has more than 16 million texts or 1 GiB of text; save the sheet as CSV")
            }
            offsets.append(UInt32(size))
            if size <= Self.bytesInMemory { early += text } else { unwritten += text }
            if unwritten.count >= 1 << 20 { try write(&unwritten) }
        }
        if !unwritten.isEmpty { try write(&unwritten) }
    }

    private mutating func write(_ bytes: inout [UInt8]) throws(TableError) {
        if late == nil { late = try TemporaryFile() }
        try bytes.withUnsafeBufferPointer { bytes throws(TableError) in try late?.append(.init(bytes)) }
        bytes.removeAll(keepingCapacity: true)
    }

    /// Fills an empty array. False if there is no such text.
    func copy(_ index: Int, to text: inout [UInt8]) throws(TableError) -> Bool {
        guard index + 1 < offsets.count else { return false }
        let range = Int(offsets[index])..<Int(offsets[index + 1])
        if range.upperBound <= early.count {
            text += early[range]
        } else {
            text += repeatElement(0, count: range.count)
            try text.withUnsafeMutableBufferPointer { text throws(TableError) in
                try late?.read(into: .init(text), at: range.lowerBound - early.count)
            }
        }
        return true
    }
}

extension XMLCursor {
    /// Joins the runs of the string that has just begun, without its phonetic hints.
    func readRichText(into text: inout [UInt8]) throws(TableError) {
        text.removeAll(keepingCapacity: true)
        let string = depth
        while let name = try child(of: string) {
            if name == "t" { try appendText(to: &text) }
            while name == "r", try find("t", in: string + 1) { try appendText(to: &text) }
        }
        EscapedText.decode(&text)
    }
}

/// A workbook writes what XML can't hold as _xHHHH_, a unit of UTF-16.
enum EscapedText {
    /// Half of a surrogate pair stays as it is written.
    static func decode(_ text: inout [UInt8]) {
        guard var index = text.indices.first(where: { unit(text, at: $0) != nil }) else { return }
        var decoded = Array(text[..<index])
        while index < text.count {
            var (value, length) = (unit(text, at: index), 7)
            if let high = value, high >> 10 == 0x36, let low = unit(text, at: index + 7), low >> 10 == 0x37 {
                (value, length) = (0x10000 + (high & 0x3FF) << 10 + low & 0x3FF, 14)
            }
            if let value, let scalar = Unicode.Scalar(value) {
                decoded += scalar.utf8
                index += length
            } else {
                decoded.append(text[index])
                index += 1
            }
        }
        text = decoded
    }

    private static func unit(_ text: [UInt8], at index: Int) -> UInt32? {
        guard index + 7 <= text.count, text[index] == UInt8(ascii: "_"), text[index + 1] == UInt8(ascii: "x"),
            text[index + 2] >= UInt8(ascii: "0"), text[index + 6] == UInt8(ascii: "_")
        else { return nil }
        return UInt32(String(decoding: text[index + 2..<index + 6], as: UTF8.self), radix: 16)
    }
}
