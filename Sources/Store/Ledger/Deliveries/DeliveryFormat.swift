import Basics

/// What a webhook's receiver gets.
public enum DeliveryFormat: Sendable, Hashable {
    /// Each event as the API shows it.
    case json
    /// One chat message for each case, with a link into the console at this address.
    case slack(consoleURL: String)

    /// The name in the API.
    public var name: String { self == .json ? "json" : "slack" }

    public var consoleURL: String? { if case .slack(let url) = self { url } else { nil } }

    /// The URL must have no character that would end the link that it is put into.
    public static func isValid(consoleURL url: String) -> Bool {
        Webhook.isValid(url: url) && (url.hasPrefix("https://") || url.hasPrefix("http://"))
            && !url.utf8.contains { "<>|&#?".utf8.contains($0) }
    }
}

/// An encoded format precedes a subscription or its change. Those begin with 0 or 1, so the marker announces it.
extension DeliveryFormat {
    private static let marker: UInt8 = 2

    func write(into writer: inout ByteWriter) { writer.put(Self.marker, consoleURL) }

    /// Nil if no format follows.
    static func read(from reader: inout ByteReader) throws(MalformedBytes) -> DeliveryFormat? {
        var ahead = reader
        guard try ahead.read(UInt8.self) == marker else { return nil }
        reader = ahead
        guard try Bool(from: &reader) else { return .json }
        return .slack(consoleURL: try reader.readString(where: isValid(consoleURL:)))
    }
}
