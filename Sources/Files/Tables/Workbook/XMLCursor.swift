import CExpat
import Glibc

/// The name of an element or attribute without its namespace prefix, as a hash.
struct XMLName: Equatable, ExpressibleByStringLiteral {
    private var hash: UInt64 = 0

    init(_ bytes: UnsafeRawBufferPointer) {
        for byte in bytes { hash = byte == UInt8(ascii: ":") ? 0 : (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
    }

    init(stringLiteral name: StaticString) { self = name.withUTF8Buffer { XMLName(UnsafeRawBufferPointer($0)) } }
}

/// Walks through an XML document in bounded memory. It begins at the root element, whose depth is 1.
final class XMLCursor {
    static let longestText = 1 << 20
    private static let longestToken = 2 << 20
    private static let blockSize = 32 << 10

    private enum Event {
        case start(XMLName, attributes: Range<Int>)
        case text(Range<Int>)
        case end
    }

    private let part: WorkbookArchive.Part
    private let parser = XML_ParserCreate(nil)
    // What expat has found in the last block. Ranges point into `attributes` and `bytes`.
    private var events: [Event] = []
    private var attributes: [(name: XMLName, value: Range<Int>)] = []
    private var bytes: [UInt8] = []
    private var position = 0
    private var currentAttributes = 0..<0
    private var seenNames: Set<Int> = []
    private var refusal: String?
    private var isAtEnd = false
    private(set) var depth = 0

    init(_ part: WorkbookArchive.Part, root: XMLName) throws(TableError) {
        self.part = part
        XML_SetUserData(parser, Unmanaged.passUnretained(self).toOpaque())
        XML_SetStartElementHandler(parser) { XMLCursor.from($0).started($1!, $2!) }
        XML_SetEndElementHandler(parser) { context, _ in XMLCursor.from(context).events.append(.end) }
        XML_SetCharacterDataHandler(parser) { context, text, count in
            let cursor = XMLCursor.from(context)
            cursor.events.append(.text(cursor.keep(text, count: Int(count))))
        }
        // Entities can be declared only in a DTD.
        XML_SetStartDoctypeDeclHandler(parser) { context, _, _, _, _ in XMLCursor.from(context).refuse("a DTD") }
        guard try child(of: 0) == root else { throw TableError("this is not an .xlsx workbook: it has \(part.name)") }
    }

    deinit { XML_ParserFree(parser) }

    /// Goes to the next child of the open element at depth `parent`. Nil when that element has ended.
    func child(of parent: Int) throws(TableError) -> XMLName? {
        while depth >= parent, let event = try nextEvent() {
            guard case .start(let name, let range) = event, depth == parent + 1 else { continue }
            currentAttributes = range
            return name
        }
        // The checksum comes after the root element.
        while depth == 0, try nextEvent() != nil {}
        return nil
    }

    /// Goes to the next child with this name.
    func find(_ name: XMLName, in parent: Int) throws(TableError) -> Bool {
        while let found = try child(of: parent) { if found == name { return true } }
        return false
    }

    /// Reads to the end of the element that has just begun.
    func appendText(to text: inout [UInt8]) throws(TableError) {
        let element = depth
        while depth >= element, let event = try nextEvent() {
            guard case .text(let range) = event else { continue }
            text.append(contentsOf: bytes[range])
            guard text.count <= Self.longestText else { throw TableError("a cell has more than 1 MiB of text") }
        }
    }

    /// An attribute of the element that has just begun. Nil if it is missing or empty.
    subscript(name: XMLName) -> ArraySlice<UInt8>? {
        for index in currentAttributes where attributes[index].name == name && !attributes[index].value.isEmpty {
            return bytes[attributes[index].value]
        }
        return nil
    }

    func string(_ name: XMLName) throws(TableError) -> String? {
        guard let value = self[name] else { return nil }
        guard value.count <= 2_048 else { throw .damagedWorkbook("\(part.name) has a name of more than 2,048 bytes") }
        return String(decoding: value, as: UTF8.self)
    }

    func flag(_ name: XMLName) -> Bool {
        self[name].map { $0.elementsEqual("1".utf8) || $0.elementsEqual("true".utf8) } ?? false
    }

    func number(_ name: XMLName) throws(TableError) -> Int? {
        guard let digits = self[name] else { return nil }
        guard let number = Self.number(digits) else { throw .damagedWorkbook("\(part.name) has an invalid index") }
        return number
    }

    /// Reads one to ten digits.
    static func number(_ digits: ArraySlice<UInt8>) -> Int? {
        guard (1...10).contains(digits.count), digits.allSatisfy({ $0 &- 0x30 < 10 }) else { return nil }
        return digits.reduce(0) { $0 * 10 + Int($1 & 15) }
    }

    private func nextEvent() throws(TableError) -> Event? {
        if position == events.count { try parse() }
        guard position < events.count else { return nil }
        let event = events[position]
        position += 1
        switch event {
        case .start: depth += 1
        case .end: depth -= 1
        case .text: break
        }
        guard depth <= 64 else { throw .damagedWorkbook("\(part.name) is nested more than 64 levels deep") }
        return event
    }

    private func parse() throws(TableError) {
        events.removeAll(keepingCapacity: true)
        attributes.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
        (position, currentAttributes) = (0, 0..<0)
        var tokenSize = 0
        while events.isEmpty, !isAtEnd {
            guard tokenSize <= Self.longestToken, let block = XML_GetBuffer(parser, Int32(Self.blockSize)) else {
                throw .damagedWorkbook("\(part.name) has a tag or comment of more than 2 MiB")
            }
            let count = try part.read(into: block, count: Self.blockSize)
            tokenSize += count
            isAtEnd = count == 0
            guard XML_ParseBuffer(parser, Int32(count), isAtEnd ? 1 : 0) == XML_STATUS_OK else {
                let cause = XML_ErrorString(XML_GetErrorCode(parser)).map { String(cString: $0) } ?? ""
                throw .damagedWorkbook("\(part.name) has \(refusal ?? "invalid XML: \(cause)")")
            }
        }
    }

    private static func from(_ context: UnsafeMutableRawPointer?) -> XMLCursor {
        Unmanaged<XMLCursor>.fromOpaque(context!).takeUnretainedValue()
    }

    private func started(_ element: UnsafePointer<CChar>, _ pairs: UnsafeMutablePointer<UnsafePointer<CChar>?>) {
        let first = attributes.count
        var pair = pairs
        while let key = pair[0], let value = pair[1] {
            let name = name(key)
            // xmlns:r is not the attribute r.
            if strncmp(key, "xmlns:", 6) != 0 { attributes.append((name, keep(value, count: strlen(value)))) }
            pair += 2
        }
        events.append(.start(name(element), attributes: first..<attributes.count))
    }

    private func name(_ text: UnsafePointer<CChar>) -> XMLName {
        let name = UnsafeRawBufferPointer(start: text, count: strlen(text))
        // Expat keeps every name that it has seen. The short ones, which fill a sheet, are too few to matter.
        if name.count > 2 {
            var hasher = Hasher()
            hasher.combine(bytes: name)
            seenNames.insert(hasher.finalize())
            if name.count > 256 || seenNames.count > 10_000 { refuse("too many or too long XML names") }
        }
        return XMLName(name)
    }

    private func keep(_ text: UnsafePointer<CChar>?, count: Int) -> Range<Int> {
        bytes.append(contentsOf: UnsafeRawBufferPointer(start: text, count: count).assumingMemoryBound(to: UInt8.self))
        return bytes.count - count..<bytes.count
    }

    private func refuse(_ what: String) {
        refusal = what
        XML_StopParser(parser, 0)
    }
}
