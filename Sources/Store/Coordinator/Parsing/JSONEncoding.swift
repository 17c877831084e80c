import Basics

package enum JSONEncoding {
    /// A byte-order mark of UTF-16 begins with 0xFE or 0xFF. Neither byte occurs in UTF-8.
    private static let lowestByteOfMark: UInt8 = 0xFE

    /// Passes the document to `body` in UTF-8, because some senders write UTF-16.
    package static func withUTF8<Value, Failure: Error>(
        _ document: UnsafeRawBufferPointer, _ body: (UnsafeRawBufferPointer) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        var text: [UInt8] = []
        guard document.count >= 2, isUTF16(document[0], document[1]),
            let decoder = TextDecoder(encoding: document[0] == 0 ? "UTF-16BE" : "UTF-16LE"),
            (try? decoder.decode(ArraySlice(document), isLast: true, into: &text)) != nil
        else { return try body(document) }
        return try text.withUnsafeBufferPointer { text throws(Failure) in try body(UnsafeRawBufferPointer(text)) }
    }

    /// A document begins with an ASCII character: in UTF-16 one of its two bytes is zero.
    private static func isUTF16(_ first: UInt8, _ second: UInt8) -> Bool {
        first >= lowestByteOfMark || (first == 0) != (second == 0)
    }
}
