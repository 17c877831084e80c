import Events
import Foundation

/// The time zone of `local_hour` or `local_weekday`.
///
/// Time zone data changes between builds of the program. Only the leader evaluates rules, and it replicates the decision,
/// so rules may use zones. Counters run on every node and may not.
enum RuleTimeZone: Sendable {
    /// Nil if this build does not know the zone of stored rules.
    case fixed(TimeZone?)
    /// The payment names it.
    case field(TextOperand)

    private static let spellings = Dictionary(
        (TimeZone.knownTimeZoneIdentifiers + ["UTC"]).map { ($0.lowercased(), $0) }
    ) { first, _ in first }

    /// Abbreviations such as IST are ambiguous, and no zones.
    static func zone(named name: String) -> TimeZone? {
        guard let identifier = spellings[name.lowercased()] ?? (name.contains("/") ? name : nil) else { return nil }
        return TimeZone(identifier: identifier)
    }

    /// The hour, or the weekday with 0 for Monday. NaN if the zone is unknown.
    @inline(never)
    func value(isWeekday: Bool, of event: borrowing PaymentEvent) -> Double {
        guard let zone = zone(in: event.texts) else { return .nan }
        let seconds = Int(event.occurredAtMicroseconds / 1_000_000)
        // From the Monday before 1970, so that no local time is negative.
        let local = seconds + 3 * 86_400 + zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double(seconds)))
        return Double(isWeekday ? local / 86_400 % 7 : local / 3_600 % 24)
    }

    private func zone(in texts: PaymentTexts?) -> TimeZone? {
        switch self {
        case .fixed(let zone): zone
        case .field(let field):
            texts.flatMap(field.text).flatMap { Self.zone(named: String(decoding: $0, as: UTF8.self)) }
        }
    }
}

extension RuleExpressionParser {
    /// Reads the argument of `local_hour` or `local_weekday`, and the closing parenthesis.
    mutating func localTime(_ name: String, _ token: RuleToken) throws(ExpressionError) -> Operand {
        guard !scope.isCounter else {
            throw ExpressionError(
                token.offset,
                "a counter can't use \(name), because nodes may have different time zone data; use hour with an offset")
        }
        let expectation = "a time zone such as \"Europe/Berlin\", or a field with one,"
        let written = peek.written
        let zone: RuleTimeZone
        if case .quoted(let identifier) = peek.kind {
            let found = RuleTimeZone.zone(named: identifier)
            guard found != nil || !scope.checksCodes else { throw unexpected(expectation) }
            zone = .fixed(found)
        } else {
            guard written.hasPrefix("fields."), let field = try text(written, peek)?.type.text, field.type != .ip else {
                throw unexpected(expectation)
            }
            zone = .field(TextOperand(field.source, .id))
        }
        advance()
        try expect(sign: ")")
        let known = code.zones.firstIndex { $0.written == written }
        if known == nil { code.zones.append((written, zone)) }
        let isHour = name == "local_hour"
        code.emit(RuleInstruction(isHour ? .localHour : .localWeekday, index: known ?? code.zones.count - 1))
        return Operand(type: isHour ? .number : .weekday, offset: token.offset)
    }
}
