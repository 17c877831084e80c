import Events
import RecordStore

/// Keeps a customer's latest cards. An account that collects stolen cards brings a new one for each order.
extension UserState {
    struct Card: BitwiseCopyable, Sendable {
        /// The lower 32 bits of the card's key.
        var mark: UInt32 = 0
        /// The hour of its latest attempt, counted from 1970.
        var hour: Int32 = 0
    }

    /// A card counts for a week after its latest attempt.
    private static let cardHours: Int32 = 7 * 24

    mutating func recordCard(of event: borrowing PaymentEvent) {
        guard var card = Card(event) else { return }
        if let known = cards.firstIndex(where: { $0.mark == card.mark }) {
            card.hour = max(card.hour, cards[known].hour)
            cards.remove(at: known)
        }
        let position = cards.firstIndex { ($0.hour, $0.mark) > (card.hour, card.mark) } ?? cards.count
        if position > 0 || !cards.isFull { cards.insertDroppingFirst(card, at: position) }
    }

    /// The other cards of a week, without those from before the customer was cleared.
    func otherCards(than card: Card) -> Float {
        guard cards.firstIndex(where: { $0.mark != card.mark }) != nil else { return 0 }
        let start = max(card.hour - Self.cardHours, Moment(clearedAt).hour)
        return Float(cards.withElements { $0.count { $0.mark != card.mark && $0.hour > start } })
    }
}

extension UserState.Card {
    /// Returns nil unless the event is a payment with a card.
    init?(_ event: borrowing PaymentEvent) {
        guard event.kind == .payment, let key = event.key(of: .card) else { return nil }
        self.init(mark: UInt32(truncatingIfNeeded: key.high), hour: Moment(event.occurredAtMicroseconds).hour)
    }
}
