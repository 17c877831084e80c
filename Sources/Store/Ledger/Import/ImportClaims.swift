public import Basics

/// Notes payments and labels that an import has brought although another import had stored them.
///
/// An undo deletes them only with the last import that has brought them. The notes are in the table `import_claims` alone.
public struct ImportClaims: Change {
    public static let kind = ChangeKind("claims of imports", tag: 44, since: .v0_6)

    public struct Claim: Sendable, Equatable {
        /// The entry that has stored it.
        public let origin: UInt64
        public let id: TransactionID
        /// It is about the labels that the entry gave to this payment, and not about the payment.
        public let isLabel: Bool

        public init(origin: UInt64, id: TransactionID, isLabel: Bool) {
            self.origin = origin
            self.id = id
            self.isLabel = isLabel
        }
    }

    /// The import's.
    public let name: String
    public let claims: [Claim]

    public init(name: String, claims: [Claim]) {
        self.name = name
        self.claims = claims
    }

    public var rowCount: Int { claims.count }
    public var byteCount: Int { name.utf8.count + Claim.minimumByteCount * (claims.count + 1) }

    public func resealed(by resealer: Resealer) -> Self { self }

    /// An undo that is under way may have passed these already.
    public func apply(to state: inout ControlState, _ entry: ChangeEntry) -> ChangeEffect {
        state.importUndo == nil ? .changed : .refused
    }

    public func encode(into writer: inout ByteWriter) { writer.put(name, claims) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        name = try reader.readString(where: ImportName.isValid)
        claims = try reader.readArray(atMost: ProposedImport.maximumRows)
    }
}

extension ImportClaims.Claim: ByteCodable {
    public static let minimumByteCount = 25

    public func encode(into writer: inout ByteWriter) { writer.put(origin, id, isLabel) }

    public init(from reader: inout ByteReader) throws(MalformedBytes) {
        try self.init(origin: reader.next(), id: reader.next(), isLabel: reader.next())
    }
}
