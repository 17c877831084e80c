import CExpat

/// An element of the XML with which S3 and its token service answer.
package struct S3Element {
    /// S3's answers have few levels.
    private static let maximumDepth = 16

    package let name: String
    private var text: [UInt8] = []
    private var children: [S3Element] = []

    private init(name: String) { self.name = name }

    /// The root of a document. Nil if that is cut off, or no XML.
    package init?(document: [UInt8]) {
        final class Path { var open = [S3Element(name: "")] }
        let path = Path()
        let parser = XML_ParserCreate(nil)
        defer { XML_ParserFree(parser) }
        XML_SetUserData(parser, Unmanaged.passUnretained(path).toOpaque())
        XML_SetStartElementHandler(parser) { context, name, _ in
            Unmanaged<Path>.fromOpaque(context!).takeUnretainedValue().open.append(
                S3Element(name: String(cString: name!)))
        }
        XML_SetCharacterDataHandler(parser) { context, text, count in
            let path = Unmanaged<Path>.fromOpaque(context!).takeUnretainedValue()
            path.open[path.open.count - 1].text += UnsafeRawBufferPointer(start: text, count: Int(count))
        }
        XML_SetEndElementHandler(parser) { context, _ in
            let path = Unmanaged<Path>.fromOpaque(context!).takeUnretainedValue()
            let element = path.open.removeLast()
            if path.open.count <= S3Element.maximumDepth { path.open[path.open.count - 1].children.append(element) }
        }
        // Some servers keep a slow answer's connection alive with spaces.
        let status = document.drop { $0 <= 0x20 }.withUnsafeBytes {
            XML_Parse(parser, $0.baseAddress?.assumingMemoryBound(to: CChar.self), Int32($0.count), 1)
        }
        guard status == XML_STATUS_OK, let root = path.open[0].children.first else { return nil }
        self = root
    }

    /// The elements of this name, at any depth.
    func all(_ name: String) -> [S3Element] { children.flatMap { $0.name == name ? [$0] : $0.all(name) } }

    package func texts(of name: String) -> [String] { all(name).map { String(decoding: $0.text, as: UTF8.self) } }
}
