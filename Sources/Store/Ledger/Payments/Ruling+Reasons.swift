public import Basics
public import Detection
import Glibc

extension Ruling {
    /// The two spellings of each note's code: as in the log, and with the space that PostgreSQL adds. `dot` is the
    /// offset of the first dot. A reason's text can't imitate a spelling, because its quotes are escaped.
    private static let spellings: [(note: Note, bytes: [UInt8], dot: Int)] = Note.allCases.flatMap { note in
        [#""code":"\#(note.rawValue)""#, #""code": "\#(note.rawValue)""#].map { text in
            let bytes = Array(text.utf8)
            return (note, bytes, bytes.firstIndex(of: UInt8(ascii: "."))!)
        }
    }

    /// Recovers a ruling from a decision and the notes among its reasons, which are a JSON array. Answers between nodes
    /// have that form, and so have entries from before version 0.6.
    ///
    /// Every note has a dot in its code. The reasons of most payments have no dot, and cost one `memchr`.
    public init(_ decision: Decision, reasons: [UInt8]) {
        var ruling = Ruling(decision)
        reasons.withUnsafeBytes { json in
            guard let start = json.baseAddress else { return }
            var next = 0
            while let found = memchr(start + next, Int32(UInt8(ascii: ".")), json.count - next) {
                let dot = UnsafeRawPointer(found) - start
                next = dot + 1
                // Most dots are in numbers. The letter that follows the dot of a code is greater than every digit.
                guard next < json.count, json[next] > UInt8(ascii: "9") else { continue }
                for spelling in Self.spellings {
                    let first = dot - spelling.dot
                    guard first >= 0, first + spelling.bytes.count <= json.count,
                        memcmp(start + first, spelling.bytes, spelling.bytes.count) == 0
                    else { continue }
                    ruling = ruling.with(spelling.note)
                }
            }
        }
        self = ruling
    }

    /// Whether the payment counts as found in a model's report. One that needs no verdict was found all the same.
    package var isFlagged: Bool { decision.isAlert || has(.challengeWithAlert) }
}

extension Ruling: ByteCodable {
    public static var minimumByteCount: Int { 2 }

    public func encode(into writer: inout ByteWriter) { writer.write(rawValue) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        guard let ruling = Ruling(rawValue: try reader.read()) else {
            throw MalformedBytes(offset: reader.offset - Self.minimumByteCount, reason: "an unknown ruling")
        }
        self = ruling
    }
}

extension Course: ByteCodable {}
