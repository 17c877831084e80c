import Basics

/// A column with at most one value in a row.
struct ParquetField {
    /// With the names of the structs around it: `card.country`.
    let name: String
    /// Its index among the chunks of a row group.
    let place: Int
    /// The definition level of a value that is not null.
    let level: Int
    let type: ParquetType
}

/// The texts that a file's writer has put into its footer.
public enum ParquetMetadata {
    public static func value(of key: String, inFile path: String) throws(TableError) -> String? {
        let raw = try RawFile(path: path)
        defer { withExtendedLifetime(raw) {} }
        let footer = try ParquetFooter(ParquetFile(descriptor: raw.descriptor, path: path, maximumBytes: nil))
        return footer.metadata.first { $0[1]?.string == key }?[2]?.string
    }
}

/// The schema and the row groups of a file. The numbers of fields and constants are those of parquet.thrift.
struct ParquetFooter {
    private static let maximumBytes = 256 << 20
    private static let maximumColumns = 16_384
    private static let maximumDepth = 64
    private static let maximumNameBytes = 4_096

    private(set) var fields: [ParquetField] = []
    private(set) var omitted: [(name: String, content: String)] = []
    private(set) var rows = 0
    fileprivate var metadata: [Thrift] = []
    private let file: ParquetFile
    private let block: ParquetFile.Block
    /// Row groups are parsed one at a time: all together would take many times the footer's size.
    private var groups = ByteReader.empty
    private var groupsLeft = 0
    private var leaves = 0
    private var writer = ""

    init(_ file: ParquetFile) throws(TableError) {
        self.file = file
        let tail = file.size < 12 ? [] : withExtendedLifetime(try file.read(8, at: file.size - 8)) { Array($0.bytes) }
        guard tail.suffix(4).elementsEqual(ParquetWriter.magic) else {
            let isEncrypted = tail.suffix(4).elementsEqual("PARE".utf8)
            throw TableError(
                isEncrypted ? "is encrypted; write it without encryption" : "is no Parquet file, or is cut",
                in: file.path)
        }
        let length = tail.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard length <= Self.maximumBytes else {
            throw TableError("is damaged, or has more than \(Self.maximumBytes >> 20) MiB of metadata", in: file.path)
        }
        block = try file.read(length, at: file.size - 8 - length)
        var schema: ArraySlice<Thrift>
        do { schema = try parse()[...] } catch { throw file.damage("its footer is invalid (\(error.reason))") }
        guard let count = schema.popFirst()?[5]?.size else { throw file.damage("it has no schema") }
        for _ in 0..<count { try add(&schema, parents: [], level: 0, isOmitted: false) }
        guard schema.isEmpty else { throw file.damage("its schema is invalid") }
    }

    /// The next row group that has rows, with a chunk for each place.
    mutating func nextGroup() throws(TableError) -> (rows: Int, chunks: [Thrift])? {
        while groupsLeft > 0 {
            groupsLeft -= 1
            guard let group = try? Thrift.read(&groups), let rows = group[3]?.size, let chunks = group[1]?.elements,
                rows == 0 || chunks.count == leaves
            else { throw file.damage("a row group does not match the schema") }
            if rows > 0 { return (rows, chunks) }
        }
        return nil
    }

    /// Returns the elements of the schema.
    private mutating func parse() throws(MalformedBytes) -> [Thrift] {
        var reader = ByteReader(block.bytes)
        var (schema, number, total): ([Thrift], Int, Int?) = ([], 0, nil)
        while let kind = try Thrift.readField(&reader, number: &number) {
            switch number {
            case 2: schema = try Thrift.read(&reader, kind: kind).elements
            case 3: total = try Thrift.read(&reader, kind: kind).number
            case 4 where kind == 9:
                groupsLeft = try Thrift.readListHead(&reader).count
                (groups, rows) = (reader, 0)
                for _ in 0..<groupsLeft { rows += try Thrift.read(&reader)[3]?.size ?? 0 }
            case 5: metadata = try Thrift.read(&reader, kind: kind).elements
            case 6: writer = try Thrift.read(&reader, kind: kind).string ?? ""
            default: _ = try Thrift.read(&reader, kind: kind)
            }
        }
        // Some writers leave the total at zero.
        guard total == rows || total == 0 else { throw reader.fault("row groups that do not add up") }
        return schema
    }

    /// Takes an element and its descendants.
    private mutating func add(
        _ schema: inout ArraySlice<Thrift>, parents: [String], level: Int, isOmitted: Bool
    ) throws(TableError) {
        guard let element = schema.popFirst(), let own = element[4]?.string, let repetition = element[3]?.size,
            repetition <= 2
        else { throw file.damage("its schema is invalid") }
        let name = (parents + [own]).joined(separator: ".")
        guard max(leaves, omitted.count) < Self.maximumColumns, parents.count < Self.maximumDepth,
            name.utf8.count <= Self.maximumNameBytes
        else {
            throw TableError(
                "has more than \(Self.maximumColumns) columns, \(Self.maximumDepth) levels of nesting or "
                    + "\(Self.maximumNameBytes) bytes in a column's name", in: file.path)
        }
        let content: String? =
            switch (element[10]?.choice, element[6]?.number) {
            case (2, _), (_, 1), (_, 2): "maps"
            case (3, _), (_, 3): "lists"
            case (16, _): "variants"
            default: repetition == 2 ? "lists" : nil
            }
        if let content, !isOmitted { omitted.append((name, content)) }
        let (isOmitted, children) = (isOmitted || content != nil, element[5]?.size ?? 0)
        for _ in 0..<children {
            try add(&schema, parents: parents + [own], level: level + repetition, isOmitted: isOmitted)
        }
        guard children == 0, element[1] != nil else { return }
        defer { leaves += 1 }
        guard !isOmitted else { return }
        // INT96 has no flag for UTC. Spark and Hive, which write with parquet-mr, convert to it; others may not.
        guard let type = ParquetType(element, isInt96UTC: writer.starts(with: "parquet-mr")) else {
            return omitted.append((name, "values of a type that cannot be read"))
        }
        fields.append(ParquetField(name: name, place: leaves, level: level + repetition, type: type))
    }
}
