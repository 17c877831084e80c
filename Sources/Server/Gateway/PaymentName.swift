import API
import Coordinator
package import Ledger
import NIOCore
import NIOHTTP1
import Services

/// How a client names a stored payment. No reference has the form of an id.
enum PaymentName: Hashable {
    case id(TransactionID)
    case reference(String)
}

/// One line of a request that says something about stored payments.
struct NamedLine<Content> {
    let number: Int
    /// Nil if the line names no payment, or has a reference that is unknown.
    var id: TransactionID?
    /// One of these two is nil.
    var content: Content?
    var faults: [InputFault]?
}

extension TransactionID {
    /// Stands in for a reference that is unknown, so that the ledger answers for it as for an unknown id.
    package static var unknown: TransactionID { TransactionID(rawValue: .random(in: .min ... .max)) }
}

extension Responder {
    /// An object of the wrong shape has a fault for each of its keys.
    private static let faultsInLine = 3

    /// The payment in the path.
    func transactionID(_ request: Request) async throws -> TransactionID {
        if let id = TransactionID(request.parameter) { return id }
        let reference = try request.name()
        if request.route?.method == .GET { try request.checkSearch(by: "reference") }
        let found = try await services.payments.ids(ofReferences: [reference], consistency: request.query.consistency())
        guard let id = found[0] else {
            throw Problem(
                .notFound,
                "no transaction has this reference, and a transaction id is \"txn_\" and a ULID of 26 characters")
        }
        request.notes?.describe("id=\(id)")
        return id
    }

    /// Nil for a reference that is unknown.
    func ids(of names: [PaymentName?]) async throws(BackendError) -> [TransactionID?] {
        let references = names.compactMap { if case .reference(let text) = $0 { text } else { nil } }
        var found =
            references.isEmpty
            ? [] : try await services.payments.ids(ofReferences: references, consistency: .linearizable)[...]
        return names.map { name in
            switch name {
            case .id(let id): id
            case .reference: found.removeFirst()
            case nil: nil
            }
        }
    }

    /// All lines that are not blank.
    ///
    /// - Parameter what: a line is one, such as "label".
    /// - Parameter triesSecondName: `provider_reference` finds the payment if the line's first name does not.
    func lines<Content>(
        of body: ByteBuffer, _ what: String, maxBytes: Int = 4096, triesSecondName: Bool = true,
        _ read: (inout DocumentFields) -> Content?
    ) async throws -> [NamedLine<Content>] {
        var (lines, names) = ([NamedLine<Content>](), [PaymentName?]())
        var secondNames: [PaymentName?] = []
        try body.withUnsafeReadableBytes { bytes throws(Problem) in
            for (number, text) in NewlineDelimited(bytes) {
                guard lines.count < configuration.maxBatchLines else {
                    throw Problem(.tooLarge, "the body has more than \(configuration.maxBatchLines) \(what)s")
                }
                var (line, name) = (NamedLine<Content>(number: number), PaymentName?.none)
                var secondName: PaymentName?
                do throws(TransactionParserError) {
                    var fields = DocumentFields(try StrictDocument.read(text, maxBytes: maxBytes))
                    name = fields.paymentName()
                    secondName = fields.providerReference().map(PaymentName.reference)
                    guard let content = read(&fields), fields.allFaults.isEmpty else { throw .fields(fields.allFaults) }
                    line.content = content
                } catch {
                    line.faults = Array(error.faults(inLine: nil).prefix(Self.faultsInLine))
                }
                lines.append(line)
                names.append(name)
                secondNames.append(secondName == name ? nil : secondName)
            }
        }
        guard !lines.isEmpty else { throw Problem(.malformedDocument, "the body holds no \(what)") }
        for (place, id) in try await ids(of: names).enumerated() { lines[place].id = id }
        guard triesSecondName else { return lines }
        let untried = zip(lines, secondNames).map { $0.id == nil ? $1 : nil }
        for case (let place, let id?) in try await ids(of: untried).enumerated() { lines[place].id = id }
        return lines
    }
}

extension DocumentFields {
    /// An empty text equals its absence.
    mutating func providerReference() -> String? {
        let name = PaymentField.providerReference.name
        guard !isEmpty(name), !faults.contains(where: { $0.field == name }),
            let text = optionalID(name, as: .providerReference)
        else { return nil }
        return TransactionID(text) == nil ? text : fault(name, "must not have the form of a transaction_id")
    }

    /// The client's own reference counts if both are given.
    mutating func anyReference() -> String? {
        let own = optionalID("reference", as: .reference)
        let providers = providerReference()
        return own ?? providers
    }

    /// The id counts if both are given, as in the rows of an export. Nil if a fault was added.
    mutating func paymentName() -> PaymentName? {
        let reference = anyReference()
        guard let text = reference == nil ? string("transaction_id") : optionalString("transaction_id") else {
            return reference.map(PaymentName.reference)
        }
        return TransactionID(text).map(PaymentName.id)
            ?? fault("transaction_id", "must be \"txn_\" and a ULID of 26 characters")
    }
}
