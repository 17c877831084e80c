import Detection

/// What the values of one own field look like, and what follows from that for a model. It keeps no text.
struct SurveyedField: Sendable {
    enum Reading: Equatable {
        case typed(FieldType)
        /// A few whole numbers may be a quantity or codes. The trees get both.
        case numberOrCodes
        case date
        case omitted(Omission)
    }

    /// The raw values continue "own fields that".
    enum Omission: String, CaseIterable {
        case aftermath = "seem to describe an outcome, a dispute or a refund"
        case laterDate = "have dates after their payments"
        case rare = "have fewer than 10 values"
        case constant = "have the same value in every payment"
        case unique = "have another value for every payment or customer"
        case rising = "only rise with time"
        case localSpelling = "have numbers or dates in another form than 1234.5 or 2025-03-01"
        case tooMany = "are beyond the 64 most common undeclared ones"
    }

    static let fewValues = FieldName.fewValues
    /// A table of categories can't cover a field with more.
    private static let manyValues = 2 * OwnInput.maximumCategories
    private static let leastValues = 10
    /// A local time without its zone may be so far ahead of UTC.
    private static let zoneMicroseconds: Int64 = 14 * 3_600_000_000
    private static let blanks = hashes("na,n/a,nan,null,none,unknown,-,?")
    private static let aftermathValues = hashes(
        "chargeback,charged back,charged_back,disputed,refunded,partially_refunded,partially refunded,settled,captured")

    let name: String
    let hints: FieldName
    private(set) var present = ValueSample.Tally()
    private(set) var values = ValueSample()
    // How many values have each form.
    private var blanks = 0
    private var booleans = 0
    private var numbers = 0
    private var wholeNumbers = 0
    private var paddedNumbers = 0
    private var longNumbers = 0
    private var dates = 0
    private var laterDates = 0
    private var emails = 0
    private var addresses = 0
    private var localSpellings = 0
    private var hasAftermathValue = false
    private var numberLengths: Set<Int> = []
    // How the numbers change from one payment to the next.
    private var lastNumber = Double.nan
    private var rises = 0
    private var falls = 0

    init(name: String) {
        self.name = name
        hints = FieldName(name)
    }

    private static func hashes(_ words: String) -> Set<UInt64> {
        Set(words.split(separator: ",").map { ArraySlice($0.utf8).caselessHash })
    }

    // MARK: Counting

    mutating func add(_ value: ArraySlice<UInt8>, of event: PaymentEvent) {
        let hash = value.caselessHash
        present.add(event)
        values.add(hash, of: event)
        if value.count <= 5, FieldType.boolean.accepts(value) { booleans += 1 }
        if let time = FieldDate.microseconds(in: value) {
            dates += 1
            if time > event.occurredAtMicroseconds + Self.zoneMicroseconds { laterDates += 1 }
        }
        let number = FieldType.number.number(in: value)
        if !number.isNaN {
            add(number, written: value)
        } else if Self.blanks.contains(hash) {
            blanks += 1
        } else if Self.aftermathValues.contains(hash) {
            hasAftermathValue = true
        } else if value.dropFirst().dropLast().contains(UInt8(ascii: "@")) {
            emails += 1
        } else if FieldType.ip.accepts(value) {
            addresses += 1
        } else if Self.isLocalSpelling(value) {
            localSpellings += 1
        }
    }

    private mutating func add(_ number: Double, written text: ArraySlice<UInt8>) {
        numbers += 1
        if number > lastNumber { rises += 1 }
        if number < lastNumber { falls += 1 }
        lastNumber = number
        guard number == number.rounded() else { return }
        wholeNumbers += 1
        numberLengths.insert(text.count)
        if number >= 1e9 { longNumbers += 1 }
        if number != 0, text.first == UInt8(ascii: "0") { paddedNumbers += 1 }
    }

    /// Such as 1.234,50 or 3/1/2025.
    private static func isLocalSpelling(_ text: ArraySlice<UInt8>) -> Bool {
        let head = text.prefix { $0 != UInt8(ascii: " ") }
        let groups = head.split { ",./-".utf8.contains($0) }
        guard groups.joined().allSatisfy({ $0 &- 0x30 < 10 }) else { return false }
        return head.contains(UInt8(ascii: ","))
            || groups.count == 3 && groups[0].count <= 2 && groups[1].count <= 2 && [2, 4].contains(groups[2].count)
    }

    // MARK: Conclusions

    private func isUsual(_ count: Int) -> Bool { count > 0 && 20 * count >= 19 * (present.payments - blanks) }

    private var hasManyValues: Bool { values.distinct > (hints.suggestsPerson ? Self.fewValues : Self.manyValues) }

    /// Whether counters by this field can say more than the customer's profile.
    var isRecurringID: Bool { hasManyValues && values.sharedUses >= Self.leastValues }

    /// Its values are words such as "refunded", or say without fail whether the payment was declined.
    func showsAftermath(among all: ValueSample.Tally) -> Bool {
        let absent = ValueSample.Tally(
            payments: all.payments - present.payments, declined: all.declined - present.declined)
        let hasFewValues = values.distinct <= Self.fewValues
        if hasFewValues, hasAftermathValue { return true }
        guard min(all.declined, all.payments - all.declined) >= Self.fewValues else { return false }
        let groups = [absent] + (hasFewValues ? Array(values.tallies.values) : [present])
        return groups.allSatisfy { $0.declined == 0 || $0.declined == $0.payments }
    }

    /// - Parameter all: the payments with and without the field.
    func reading(among all: ValueSample.Tally) -> Reading {
        if hints.suggestsAftermath || showsAftermath(among: all) { return .omitted(.aftermath) }
        if present.payments < Self.leastValues { return .omitted(.rare) }
        if values.distinct == 1, present.payments == all.payments { return .omitted(.constant) }
        if booleans > 0, booleans + blanks == present.payments { return .typed(.boolean) }
        if isUsual(dates), !isUsual(numbers) || hints.suggestsTime {
            // Frauds are rare, so a few dates of chargebacks among ordinary ones are enough to do harm.
            return 10_000 * laterDates > dates && !hints.suggestsPlan ? .omitted(.laterDate) : .date
        }
        if isUsual(numbers) { return numberReading }
        if isUsual(emails) { return .typed(.email) }
        if isUsual(numbers + localSpellings), values.distinct > Self.fewValues { return .omitted(.localSpelling) }
        return textReading
    }

    private var numberReading: Reading {
        if rises >= Self.leastValues, rises >= 20 * falls { return .omitted(.rising) }
        guard wholeNumbers == numbers, !hints.suggestsQuantity else { return .typed(.number) }
        let hasFormOfID = 2 * longNumbers > numbers || numberLengths.count == 1 && numberLengths.allSatisfy { $0 >= 6 }
        if hints.suggestsCode || paddedNumbers > 0 { return textReading }
        guard hasManyValues else { return values.distinct > 2 ? .numberOrCodes : .typed(.number) }
        return hints.suggestsPerson || hasFormOfID ? textReading : .typed(.number)
    }

    private var textReading: Reading {
        guard values.sharedUses >= Self.leastValues || values.distinct == 1 else { return .omitted(.unique) }
        if isUsual(addresses) { return .typed(.ip) }
        return .typed(hasManyValues ? .id : .text)
    }
}
