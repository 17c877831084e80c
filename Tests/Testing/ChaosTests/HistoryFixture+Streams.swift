import Chaos

extension HistoryFixture {
    static let streamIDs = (0..<60).map { "txn_s\($0)" }
    static let poisonPlaces = ["payments/0@7", "payments/3@2"]

    static func onTopic(
        _ number: Int, _ kind: CallRecord.Kind, _ outcome: CallRecord.Outcome, _ id: String?, at: Int64,
        place: String? = nil
    ) -> CallRecord {
        var call = Self.call(number, kind, outcome, [id].compactMap(\.self), at: at, value: place, status: nil)
        call.node = CallRecord.brokers
        call.users = id.map { _ in ["streamer"] }
        call.acknowledger = .brokers
        return call
    }

    static func alert(_ id: String, of user: String, at position: String) -> ReceivedAlert {
        record(["at": 1_000, "alert": id, "position": position, "user": user, "genuine": true])
    }

    /// As `good`, with payments through Kafka, and a receiver of alerts; each second payment of the topic has one.
    static func withStreams() -> RunHistory {
        var history = good()
        for (place, id) in streamIDs.enumerated() {
            history.calls.append(
                onTopic(2_000 + place, .stream, .ok, id, at: Int64(place) * 10_000, place: "payments/1@\(place)"))
        }
        for (place, letter) in poisonPlaces.enumerated() {
            history.calls.append(onTopic(3_000 + place, .poison, .ok, nil, at: Int64(place) * 10_000, place: letter))
        }
        let suspicious = streamIDs.enumerated().filter { $0.offset % 2 == 0 }.map(\.element)
        for place in history.stored.indices {
            history.stored[place].transactions += streamIDs
            history.stored[place].counted += streamIDs.count
            history.stored[place].profiles["streamer"] = streamIDs.count
            history.stored[place].suspicious += suspicious
            history.stored[place].alerts! += suspicious
            history.stored[place].deadLetters = poisonPlaces
        }
        let alerts = [(ids[1], "user")] + suspicious.map { ($0, "streamer") }
        history.received[.webhook] = alerts.enumerated().map { place, raised in
            Self.alert(raised.0, of: raised.1, at: "\(place / 3 + 9).\(place % 3)")
        }
        return history
    }
}
