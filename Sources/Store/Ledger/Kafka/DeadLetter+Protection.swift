import Detection
public import Security

/// A dead letter keeps a record that no `Intake` has seen, and its detail may quote that record. So before a letter is
/// stored, its card data is masked, and its detail moves into the encrypted content.
extension DeadLetter {
    /// The result depends on the letter alone, so each node can also do this to its stored letters. A letter that can't be
    /// opened stays as it is.
    package func protected(in partition: StreamPartition, _ sealer: Sealer) -> DeadLetter {
        var letter = self
        if let transactionID {
            let masked = try? TransactionBody.rewritten(content, of: transactionID, sealer) { transaction in
                _ = transaction.removeCardData(sealer.blindIndex.field)
            }
            letter.content = masked ?? content
            return letter
        }
        guard let record = try? DeadLetterContent(opening: content, at: offset, of: partition, sealer),
            record.detail == nil
        else { return self }
        let hash = sealer.blindIndex.field
        let masked = record.replacing(detail: CardData.masked(detail, hash)) {
            Self.withoutCardData($0, keeping: record.ids, hash)
        }
        guard let sealed = try? masked.seal(at: offset, of: partition, sealer, derivedFrom: content) else {
            return self
        }
        return DeadLetter(offset: offset, reason: reason, detail: "", content: sealed)
    }

    /// The explanation for people, wherever the letter has it.
    public func detail(in partition: StreamPartition, _ sealer: Sealer) -> String {
        guard detail.isEmpty else { return detail }
        return (try? DeadLetterContent(opening: content, at: offset, of: partition, sealer))?.detail ?? detail
    }

    /// JSON stays JSON, and a value that is a card number gets its token, so that a replay stores what the `Intake` would
    /// have. Any other record keeps its length, which binary formats depend on.
    private static func withoutCardData(_ bytes: [UInt8], keeping ids: Set<String>, _ hash: SipHash) -> [UInt8] {
        let findings = CardData.findings(in: bytes).filter {
            $0.kind != .number || !ids.contains(String(decoding: bytes[$0.range].filter { $0 != 0 }, as: UTF8.self))
        }
        var masked = CardData.masking(findings, in: bytes)
        let quote = UInt8(ascii: "\"")
        let space = UInt8(ascii: " ")
        guard bytes.first(where: { $0 > space }) == UInt8(ascii: "{"), !bytes.contains(0) else { return masked }
        for finding in findings.reversed() {
            let before = bytes[..<finding.range.lowerBound]
            let isQuoted = before.last == quote && bytes[finding.range.upperBound...].first == quote
            let isBare = !isInString(at: finding.range.lowerBound, of: bytes)
            guard isQuoted || isBare else { continue }
            let token =
                finding.kind == .number
                ? Array(CardToken.text(of: bytes[finding.range], digits: finding.digits, hash).utf8) : nil
            let text = token ?? Array(masked[finding.range])
            masked.replaceSubrange(finding.range, with: isBare ? [quote] + text + [quote] : text)
        }
        return masked
    }

    private static func isInString(at index: Int, of json: [UInt8]) -> Bool {
        var isInString = false
        var isEscaped = false
        for byte in json[..<index] {
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
        }
        return isInString
    }
}

extension DeadLetterContent {
    private static let idFields = Set(PaymentField.allCases.filter(\.takesIntegers).map(\.name))

    /// The ids of the record's customer and payment. A replay and an erasure need them as they are.
    fileprivate var ids: Set<String> {
        let texts = DeadLetter.texts(in: value ?? [])
        let named = zip(texts, texts.dropFirst()).compactMap { name, next in Self.idFields.contains(name) ? next : nil }
        return Set(named + (notes?.paymentNames ?? []) + [notes?.customer].compactMap(\.self))
    }
}
