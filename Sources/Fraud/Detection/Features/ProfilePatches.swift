// What one payment can overwrite in a profile, so that a leader changes the profile in place and can still undo. A patch
// covers `foldAttempt`, with or without the `learn` that follows. States come `inout`, because a value would be copied.

struct UserPatch: Sendable {
    let key: UInt64
    private let count, firstAt, lastAt, gapCount: Int64
    private let channels: UInt8
    private let meanEuros, meanLog, deviationLog, largestEuros, meanGapLog: Double
    private let hours: InlineArray<8, UInt16>
    private let days: UserDays
    private let knowsCourses: Bool
    private let settled: Box<Habits>?
    private let digest: UInt64
    private let oldestToken: Token
    /// Nil while there is room.
    private let oldest: Attempt?
    private let tags: (device: UInt64, merchant: UInt32, currency: UInt32, country: UInt16)
    private let device: Displaced<Habits.Device>?
    private let merchant: Displaced<UInt32>?
    private let currency: Displaced<Habits.Currency>?
    private let country: Displaced<Habits.Country>?

    /// Nil if the payment is late, or makes the profile forget times.
    init?(_ state: inout UserState, before event: PaymentEvent) {
        guard state.lastAt <= event.occurredAtMicroseconds else { return nil }
        key = event.userKey
        knowsCourses = state.knowsCourses
        settled = state.settled
        count = state.habits.count
        firstAt = state.firstAt
        lastAt = state.lastAt
        gapCount = state.gapCount
        channels = state.habits.channels
        meanEuros = state.habits.meanEuros
        meanLog = state.habits.meanLog
        deviationLog = state.habits.deviationLog
        largestEuros = state.habits.largestEuros
        meanGapLog = state.meanGapLog
        hours = state.habits.hours
        days = state.days
        digest = state.sequence.digest
        oldestToken = state.sequence.length == TokenSequence.maximumLength ? state.sequence[0] : Token.zero
        oldest = state.recent.isFull ? state.recent[0] : nil
        let own = (
            device: event.deviceKey, merchant: UserState.merchantMark(event.merchantKey),
            currency: event.currency.rawValue, country: event.country.rawValue
        )
        tags = own
        device = state.habits.devices.displaced { $0.key == own.device }
        merchant = state.habits.merchants.displaced { $0 == own.merchant }
        currency = state.habits.currencies.displaced { $0.tag == own.currency }
        country = state.habits.countries.displaced { $0.tag == own.country }
    }

    func restore(_ state: inout UserState) {
        state.habits.count = count
        state.firstAt = firstAt
        state.lastAt = lastAt
        state.gapCount = gapCount
        state.habits.channels = channels
        state.habits.meanEuros = meanEuros
        state.habits.meanLog = meanLog
        state.habits.deviationLog = deviationLog
        state.habits.largestEuros = largestEuros
        state.meanGapLog = meanGapLog
        state.habits.hours = hours
        state.days = days
        state.sequence.removeLast(restoring: oldestToken, digest: digest)
        state.knowsCourses = knowsCourses
        state.settled = settled
        state.recent.remove(at: state.recent.count - 1)
        if let oldest { state.recent.insertDroppingFirst(oldest, at: 0) }
        state.habits.devices.restore(device) { $0.key == tags.device }
        state.habits.merchants.restore(merchant) { $0 == tags.merchant }
        state.habits.currencies.restore(currency) { $0.tag == tags.currency }
        state.habits.countries.restore(country) { $0.tag == tags.country }
    }
}

struct MerchantPatch: Sendable {
    let key: UInt64
    private let numbers: (Int64, Int64, Int64, Double, Double)
    private let hours: (Int32, UInt32, UInt32)
    private let slot: Int
    private let ofDay: (count: UInt32, highs: UInt16, declined: UInt32, stopped: UInt32)
    private let additions: MerchantState.Additions?

    /// Nil if the payment begins a new day, or makes the profile forget times.
    init?(_ state: inout MerchantState, before event: PaymentEvent) {
        let (day, labelled) = (Moment(event.occurredAtMicroseconds).day, state.labelled.last?.at ?? 0)
        guard day <= state.days.latest, max(state.lastAt, labelled) <= event.endOfTime else { return nil }
        let slot = MerchantDays.slot(of: day)
        key = event.merchantKey
        numbers = (state.count, state.firstAt, state.lastAt, state.meanLog, state.deviationLog)
        hours = (state.hour, state.hourCount, state.previousHourCount)
        self.slot = slot
        ofDay = (state.days.counts[slot], state.days.highs[slot], state.days.declined[slot], state.days.stopped[slot])
        additions = state.additions
    }

    func restore(_ state: inout MerchantState) {
        (state.count, state.firstAt, state.lastAt, state.meanLog, state.deviationLog) = numbers
        (state.hour, state.hourCount, state.previousHourCount) = hours
        state.days.counts[slot] = ofDay.count
        state.days.highs[slot] = ofDay.highs
        state.days.declined[slot] = ofDay.declined
        state.days.stopped[slot] = ofDay.stopped
        state.additions = additions
    }
}

/// The element that leaves its place when one is added to a list: the one with the same key, or the first of a full list.
private struct Displaced<Element: Sendable>: Sendable {
    let position: Int
    let element: Element
}

extension BoundedList {
    @inline(__always)
    fileprivate func displaced(by hasKey: (Element) -> Bool) -> Displaced<Element>? {
        let known: Int? = withElements { $0.firstIndex(where: hasKey) }
        guard known != nil || isFull else { return nil }
        let position = known ?? 0
        return Displaced(position: position, element: self[position])
    }

    /// Changes nothing if no element was added after all.
    fileprivate mutating func restore(_ displaced: Displaced<Element>?, _ hasKey: (Element) -> Bool) {
        guard let added = firstIndex(where: hasKey) else { return }
        remove(at: added)
        if let displaced { insertDroppingFirst(displaced.element, at: displaced.position) }
    }
}
