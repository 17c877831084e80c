import Basics

extension TableRow {
    /// Whether the cell is a number, perhaps with a sign of a currency.
    public func hasNumber(_ column: Int) -> Bool {
        switch DecimalNumber.read(trimmed(column), mark: nil) {
        case .value(let number, _): number.unit.isEmpty || number.hasCurrencySign
        case .ambiguous: true
        case .invalid: false
        }
    }

    /// Whether an id is a number like 2.70319E+15. Spreadsheets write long ids so, and then several are the same.
    public static func isShortened(_ id: some BidirectionalCollection<UInt8>) -> Bool {
        guard id.count >= 5 else { return false }
        let exponent = id.index(id.endIndex, offsetBy: -4)
        guard id[exponent] == UInt8(ascii: "E"), id[id.index(after: exponent)] == UInt8(ascii: "+") else {
            return false
        }
        return id[..<exponent].allSatisfy { $0 &- 0x30 < 10 || $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: ",") }
    }

    /// What a cell says: 0 or 1, also as words. Nil if it is something else.
    ///
    /// - Parameter isAnswer: the column's name is a question, such as is_fraud. Then t and f are true and false. Below a name
    ///   like label, f may be short for fraud.
    public func flag(_ column: Int, isAnswer: Bool = false) -> Bool? {
        let cell = self[column]
        if cell.count == 1 {
            if cell[0] == UInt8(ascii: "0") { return false }
            if cell[0] == UInt8(ascii: "1") { return true }
        }
        return Self.flag(text(column), isAnswer: isAnswer)
    }

    /// As `flag(_:isAnswer:)`, for a text.
    public static func flag(_ text: String, isAnswer: Bool) -> Bool? {
        var word = CellText.cleaned(text).lowercased()
        if let flag = CellText.flags[word] { return flag }
        if isAnswer, word == "t" || word == "f" { return word == "t" }
        if let whole = word.withUTF8({ CellText.wholePart(UnsafeRawBufferPointer($0)) }) {
            return CellText.flags[whole]
        }
        guard word.first?.isLetter == true else { return nil }
        return CellText.flags[word.filter { !" _-".contains($0) }]
    }

    /// Whether the cell is empty, or has what a program writes for no value. NA is such a word, and also Namibia's code.
    public func isMissing(_ column: Int) -> Bool {
        let cell = trimmed(column)
        guard let first = cell.first, let last = cell.last else { return true }
        switch Unicode.Scalar(first) {
        case "N", "n", "u": if cell.count > 9, 0x21..<0x80 ~= last { return false }
        case "0"..."9", "A"..."Z", "a"..."z": return false
        default: break
        }
        return CellText.gaps.contains(cleaned(column))
    }

    /// The text of a cell in `NormalForm`, without the ="…" that keeps a spreadsheet from making a number of it.
    public func cleaned(_ column: Int) -> String { CellText.cleaned(text(column)) }

    /// As `cleaned`, and 5001.0 is 5001. Throws for a number that has lost digits.
    public func id(_ column: Int) throws(TableError) -> String {
        let cell = self[column]
        // Most ids have only letters, digits, - and _, which leave nothing to clean.
        let isPlain = cell.allSatisfy { (byte: UInt8) -> Bool in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x5F: true
            default: false
            }
        }
        return isPlain ? String(decoding: cell, as: UTF8.self) : try WrittenID.plain(cleaned(column))
    }
}

/// Reads ids that a program may have taken for numbers.
public enum WrittenID {
    /// As `TableRow.id`. Nil if the text stands for no value.
    public static func read(_ text: String) throws(TableError) -> String? {
        let text = CellText.cleaned(text)
        return CellText.gaps.contains(text) ? nil : try plain(text)
    }

    fileprivate static func plain(_ text: String) throws(TableError) -> String {
        if text.utf8.first == UInt8(ascii: "#"), text.hasSuffix("!") || text == "#NAME?", text == text.uppercased() {
            throw TableError("'\(text.prefix(100))' is the error of a formula")
        }
        var copy = text
        let id: String? = copy.withUTF8 { bytes in
            let cell = UnsafeRawBufferPointer(bytes)
            if let whole = CellText.wholePart(cell) {
                // From 2^53 on, neighbouring numbers share a float.
                return Int64(whole).flatMap { $0.magnitude < 1 << 53 ? whole : nil }
            }
            guard hasExponent(cell) else { return text }
            // 1.2345678E7 still has all its digits.
            guard let number = DecimalNumber.asWritten(cell, mark: nil), number.places == 0, number.digits < 1 << 53
            else { return nil }
            return number.text
        }
        guard let id else {
            throw TableError(
                "'\(text.prefix(100))' is an id that a spreadsheet has shortened; "
                    + "format the column as text there, and save the file again")
        }
        return id
    }

    /// 1.2e15 and 1E+15 have one; 12e45 is hexadecimal.
    private static func hasExponent(_ cell: UnsafeRawBufferPointer) -> Bool {
        var scan = CellScan(cell)
        _ = scan.take("-")
        guard !scan.digits().isEmpty else { return false }
        let hasDecimals = scan.takeDecimalMark() && !scan.digits().isEmpty
        return scan.take("e") && (scan.take("+") || hasDecimals) && scan.number(1...3) != nil && scan.isAtEnd
    }
}

private enum CellText {
    /// Letter case counts: Nan, Na, Nat and Null are names of people.
    static let gaps: Set<String> = [
        "", "NULL", "null", "(null)", "(NULL)", "[NULL]", "<null>", "\\N", "NaN", "nan", "-nan", "None", "NA", "N/A",
        "n/a", "#N/A", "#NA", "#NV", "#NULL!", "<NA>", "NaT", "<nil>", "undefined", "-",
    ]

    static let flags: [String: Bool] = {
        let yes =
            "1 true yes y ja oui sí si sì sim wahr vrai verdadero verdadeiro vero waar fraud fraudulent chargeback"
        let no = """
            0 false no n nein nee non não nao falsch faux falso onwaar legitimate legit genuine notfraud nofraud \
            nonfraud notfraudulent nonfraudulent nochargeback
            """
        var flags: [String: Bool] = [:]
        for word in yes.split(separator: " ") { flags[String(word)] = true }
        for word in no.split(separator: " ") { flags[String(word)] = false }
        return flags
    }()

    static func cleaned(_ text: String) -> String {
        let text = text.inNormalForm
        let bytes = text.utf8
        let quote = UInt8(ascii: "\"")
        guard bytes.last == quote, bytes.count >= 3, bytes.starts(with: "=\"".utf8) else { return text }
        let content = bytes.dropFirst(2).dropLast()
        return content.contains(quote) ? text : String(decoding: content, as: UTF8.self).inNormalForm
    }

    /// The 5001 of 5001.0. Nil for 007.0, which no program writes for a number, and for 5.000, which may be thousands.
    static func wholePart(_ cell: UnsafeRawBufferPointer) -> String? {
        var scan = CellScan(cell)
        _ = scan.take("-")
        let whole = scan.digits()
        let end = scan.position
        guard let first = whole.first, first != 0x30 || whole.count == 1, scan.takeDecimalMark() else { return nil }
        let zeros = scan.digits()
        guard scan.isAtEnd, !zeros.isEmpty, zeros.allSatisfy({ $0 == 0x30 }), zeros.count != 3 || whole.count > 3
        else { return nil }
        return String(decoding: cell[..<end], as: UTF8.self)
    }
}
