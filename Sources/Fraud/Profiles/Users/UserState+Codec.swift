import Basics
import Events
import RecordStore

/// The bytes of a `UserProfile`.
extension UserState {
    /// No payment has a larger amount in euros.
    private static let maximumStoredEuros: Float = 1e17
    /// If this bit is set in the number of gaps, the attempts' courses follow the days. Stored profiles may lack them.
    private static let hasCourses: UInt8 = 128
    /// The bits of the byte after the courses, which says what else follows.
    private static let hasSettled: UInt8 = 1
    private static let hasCards: UInt8 = 2
    private static let hasRefunds: UInt8 = 4

    func encode(into writer: inout ProfileWriter) {
        writer.write(habits.count)
        writer.write(firstAt)
        writer.write(lastAt)
        habits.encodeAmounts(into: &writer)
        writer.write(meanGapLog)
        writer.write(UInt8(gapCount) | (tracksCourses ? Self.hasCourses : 0))
        habits.encodeChannelsAndHours(into: &writer)
        writer.write(UInt8(recent.count))
        recent.withElements { attempts in
            for attempt in attempts {
                writer.write(attempt.at)
                writer.write(attempt.euros)
                writer.write(attempt.merchantAndFlags)
            }
        }
        habits.encodeLists(into: &writer)
        writer.write(UInt8(frauds.count))
        for position in 0..<frauds.count { writer.write(frauds[position]) }
        days.encode(into: &writer)
        if tracksCourses { encodeCourses(into: &writer) }
        writer.write(sequence.count)
        writer.write(sequence.digest)
        sequence.withStoredTokens { writer.append($0) }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        habits.count = try reader.readPayments()
        firstAt = try reader.readTime()
        lastAt = try reader.readTime()
        try habits.decodeAmounts(from: &reader)
        meanGapLog = try reader.readNumber(notBelow: 0)
        let gaps = try reader.read(UInt8.self)
        gapCount = Int64(gaps & ~Self.hasCourses)
        tracksCourses = gaps & Self.hasCourses != 0
        try habits.decodeChannelsAndHours(from: &reader)
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumRecent)) {
            var attempt = Attempt()
            attempt.at = try reader.readTime()
            guard attempt.at >= recent.last?.at ?? 0 else {
                throw MalformedBytes(offset: reader.offset - 8, reason: "payments out of order")
            }
            attempt.euros = try reader.readAmount()
            guard attempt.euros <= Self.maximumStoredEuros else {
                throw MalformedBytes(offset: reader.offset - 4, reason: "an amount that no payment has")
            }
            attempt.merchantAndFlags = try reader.read()
            recent.appendDroppingFirst(attempt)
        }
        try habits.decodeLists(from: &reader)
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumFrauds)) {
            frauds.appendDroppingFirst(try reader.readTime())
        }
        days = try UserDays(from: &reader)
        if tracksCourses { try decodeCourses(from: &reader) }
        sequence = try TokenSequence(from: &reader)
    }

    private func encodeCourses(into writer: inout ProfileWriter) {
        recent.withElements { attempts in
            for attempt in attempts {
                writer.write(attempt.course.map { $0.rawValue + 1 } ?? 0)
                guard attempt.course != nil else { continue }
                writer.write(attempt.device)
                writer.write(attempt.currencyAndChannel)
                writer.write(attempt.country)
                writer.write(attempt.marks.rawValue)
            }
        }
        var parts: UInt8 = settled == nil ? 0 : Self.hasSettled
        if !cards.isEmpty { parts |= Self.hasCards }
        if refundedCents > 0 { parts |= Self.hasRefunds }
        writer.write(parts)
        if !cards.isEmpty { encodeCards(into: &writer) }
        if refundedCents > 0 { writer.write(refundedCents) }
        guard let settled else { return }
        writer.write(settled.count)
        settled.encodeAmounts(into: &writer)
        settled.encodeChannelsAndHours(into: &writer)
        settled.encodeLists(into: &writer)
    }

    private func encodeCards(into writer: inout ProfileWriter) {
        writer.write(UInt8(cards.count))
        for position in 0..<cards.count {
            writer.write(cards[position].mark)
            writer.write(cards[position].hour)
        }
    }

    private mutating func decodeCourses(from reader: inout ByteReader) throws(MalformedBytes) {
        for position in 0..<recent.count {
            let number = try reader.readCount(atMost: Int(Course.waiting.rawValue) + 1)
            guard number > 0 else { continue }
            var attempt = recent[position]
            attempt.course = Course(rawValue: UInt8(number - 1))
            attempt.device = try reader.read()
            attempt.currencyAndChannel = try reader.read()
            attempt.country = try reader.read()
            let allMarks: Attempt.Marks = [.explainsFraud, .clearsCustomer]
            attempt.marks = Attempt.Marks(rawValue: UInt8(try reader.readCount(atMost: Int(allMarks.rawValue))))
            recent[position] = attempt
        }
        let parts = UInt8(try reader.readCount(atMost: Int(Self.hasSettled | Self.hasCards | Self.hasRefunds)))
        if parts & Self.hasCards != 0 {
            for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumCards)) {
                cards.appendDroppingFirst(try Card(mark: reader.read(), hour: reader.read()))
            }
        }
        if parts & Self.hasRefunds != 0 { refundedCents = try reader.readPayments() }
        guard parts & Self.hasSettled != 0 else { return }
        var earlier = Habits(count: try reader.readPayments())
        try earlier.decodeAmounts(from: &reader)
        try earlier.decodeChannelsAndHours(from: &reader)
        try earlier.decodeLists(from: &reader)
        settled = earlier
    }
}

extension Habits {
    fileprivate func encodeAmounts(into writer: inout ProfileWriter) {
        writer.write(meanEuros)
        writer.write(meanLog)
        writer.write(deviationLog)
        writer.write(largestEuros)
    }

    fileprivate mutating func decodeAmounts(from reader: inout ByteReader) throws(MalformedBytes) {
        meanEuros = try reader.readNumber(notBelow: 0)
        meanLog = try reader.readNumber()
        deviationLog = try reader.readNumber(notBelow: 0)
        largestEuros = try reader.readNumber(notBelow: 0)
    }

    fileprivate func encodeChannelsAndHours(into writer: inout ProfileWriter) {
        writer.write(channels)
        for slot in 0..<Self.hourSlots { writer.write(hours[slot]) }
    }

    fileprivate mutating func decodeChannelsAndHours(from reader: inout ByteReader) throws(MalformedBytes) {
        channels = try reader.read()
        for slot in 0..<Self.hourSlots {
            hours[slot] = try reader.read()
            guard hours[slot] < Self.hourCountLimit else {
                throw MalformedBytes(offset: reader.offset - 2, reason: "an hour's count is out of range")
            }
        }
    }

    fileprivate func encodeLists(into writer: inout ProfileWriter) {
        writer.write(UInt8(merchants.count))
        for position in 0..<merchants.count { writer.write(merchants[position]) }
        writer.write(UInt8(countries.count))
        for position in 0..<countries.count {
            writer.write(countries[position].tag)
            writer.write(countries[position].at)
        }
        writer.write(UInt8(devices.count))
        for position in 0..<devices.count {
            writer.write(devices[position].key)
            writer.write(devices[position].firstAt)
        }
        writer.write(UInt8(currencies.count))
        for position in 0..<currencies.count {
            writer.write(currencies[position].tag)
            writer.write(currencies[position].exponent)
        }
    }

    fileprivate mutating func decodeLists(from reader: inout ByteReader) throws(MalformedBytes) {
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumMerchants)) {
            merchants.appendDroppingFirst(try reader.read())
        }
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumCountries)) {
            let tag = try reader.read(UInt16.self)
            countries.appendDroppingFirst(Country(tag: tag, at: try reader.readTime()))
        }
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumDevices)) {
            let key = try reader.read(UInt64.self)
            devices.appendDroppingFirst(Device(key: key, firstAt: try reader.readTime()))
        }
        for _ in 0..<(try reader.readCount(atMost: UserProfile.maximumCurrencies)) {
            let tag = try reader.read(UInt32.self)
            let exponent = min(try reader.read(UInt8.self), Currency.maximumExponent)
            currencies.appendDroppingFirst(Currency(tag: tag, exponent: exponent))
        }
    }
}

extension UserDays {
    /// The latest day takes 4 bytes, and each day's count, high payments and sum take 7.
    static let byteCount = 4 + Int(length) * 7

    func encode(into writer: inout ProfileWriter) {
        writer.write(latest)
        for slot in 0..<Int(Self.length) {
            writer.write(counts[slot])
            writer.write(highs[slot])
            writer.write(sums[slot])
        }
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        self.init()
        latest = try reader.readDay()
        for slot in 0..<Int(Self.length) {
            counts[slot] = try reader.read()
            highs[slot] = try reader.read()
            sums[slot] = try reader.readAmount()
        }
    }
}
