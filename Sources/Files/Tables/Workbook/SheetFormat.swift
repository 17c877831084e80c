/// What a cell's number format says about the meaning of its number.
enum SheetFormat {
    case plain
    case time(SheetTime.Form)
    /// Digits with leading zeros, as in 000000 or "C"-0000. A zero byte is the place of a digit.
    case padded([UInt8])
    /// A currency or another unit, in words for a notice.
    case unit(String)

    /// A format that workbooks use without defining it (ECMA-376, part 1, 18.8.30).
    init(builtIn id: Int) {
        switch id {
        case 5...8, 42, 44: self = .unit("the local currency sign")
        case 14...17, 27...31, 34...36, 50...58, 71...74, 81: self = .time(.date)
        case 18...21, 32, 33, 45, 47, 75, 76, 78, 80: self = .time(.clock)
        case 22, 77: self = .time(.dateAndClock)
        case 46, 79: self = .time(.duration)
        default: self = .plain
        }
    }

    init(code: String) {
        let section = Section(code)
        let symbols = section.symbols
        let hasClock = symbols.contains { "hs".contains($0) }
        let hasDate = symbols.contains { "yd".contains($0) } || !hasClock && symbols.contains("m")
        let unit = section.shown.split { !$0.isLetter && !$0.isCurrencySymbol }.joined(separator: " ")
        if section.isDuration {
            self = .time(.duration)
        } else if hasDate || hasClock {
            self = .time(!hasClock ? .date : hasDate ? .dateAndClock : .clock)
        } else if symbols.count > 1, symbols.allSatisfy({ $0 == "0" }), !section.hasCondition {
            self = .padded(Array(section.shown.utf8))
        } else {
            self = unit.isEmpty ? .plain : .unit("'\(unit.prefix(20))'")
        }
    }

    /// The first section of a format code, which is for positive numbers.
    private struct Section {
        /// The characters that have a meaning, in lower case.
        var symbols = ""
        /// The literal text, with a zero byte for each 0.
        var shown = ""
        var isDuration = false
        var hasCondition = false

        init(_ code: String) {
            var rest = code[...]
            let hasDigits = code.contains("#") || zip(code, code.dropFirst()).contains { $0 == "0" && $1 == "." }
            func take(until end: Character) -> Substring {
                let taken = rest.prefix { $0 != end }
                rest = rest.dropFirst(taken.count + 1)
                return taken
            }
            while let character = rest.popFirst(), character != ";" {
                switch character {
                case "\"": shown += take(until: "\"")
                case "[": addBracket(take(until: "]"))
                case "\\", "_", "*":
                    if let next = rest.popFirst(), character == "\\" { shown.append(next) }
                case "0", "#", "?", ".", ",", "%", "@":
                    symbols.append(character)
                    if character == "0" { shown.append("\0") }
                case _ where character.isLetter:
                    let tail = rest.prefix(while: \.isLetter)
                    rest = rest.dropFirst(tail.count)
                    addWord(String(character) + tail, besideDigits: hasDigits)
                default: shown.append(character)
                }
            }
        }

        private mutating func addBracket(_ content: Substring) {
            guard let first = content.first else { return }
            if first == "$" { shown += content.dropFirst().prefix { $0 != "-" } }
            if "<=>".contains(first) { hasCondition = true }
            if content.allSatisfy({ "hmsHMS".contains($0) }) { isDuration = true }
        }

        /// Programs leave out the quotes in 0.00 USD, whose S and D are not seconds and days.
        private mutating func addWord(_ word: String, besideDigits: Bool) {
            let lower = word.lowercased()
            if ["general", "standard", "e"].contains(lower) {
                symbols.append("#")
            } else if !besideDigits, lower.contains(where: \.isASCII),
                lower.allSatisfy({ !$0.isASCII || "ymdhsaptzge".contains($0) }), !symbols.hasPrefix("0")
            {
                symbols += lower
            } else {
                shown += word
            }
        }
    }

    /// The formats of a workbook's cell styles, in their order.
    static func read(styles xml: XMLCursor) throws(TableError) -> [SheetFormat] {
        var defined: [Int: SheetFormat] = [:]
        var ids: [Int] = []
        while let list = try xml.child(of: 1) {
            while list == "numFmts" || list == "cellXfs", let name = try xml.child(of: 2) {
                // A style may be wrapped in alternatives for different programs. The first one is used.
                if name == "AlternateContent", try xml.child(of: 3) != nil { _ = try xml.child(of: 4) }
                let id = try xml.number("numFmtId") ?? 0
                if list == "cellXfs" {
                    ids.append(id)
                } else if let code = try xml.string("formatCode") {
                    defined[id] = SheetFormat(code: code)
                }
                guard ids.count <= 1_000_000, defined.count <= 10_000 else {
                    throw TableError("the workbook has more than 1,000,000 cell styles or 10,000 number formats")
                }
            }
        }
        return ids.map { defined[$0] ?? SheetFormat(builtIn: $0) }
    }
}
