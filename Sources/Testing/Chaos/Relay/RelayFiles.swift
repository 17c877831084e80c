import Foundation

/// The files that control a relay: it follows the one, and writes the other. Both are JSON, and replaced as a whole.
package struct RelayFiles: Sendable {
    /// Has `RelaySettings`. Without it the relay keeps the settings that it has.
    package let control: String
    /// Has `RelayStatus`. The relay creates it when it accepts connections.
    package let status: String

    package init(control: String, status: String) {
        self.control = control
        self.status = status
    }

    package func write(_ settings: RelaySettings) throws {
        try JSONEncoder().encode(settings).write(to: URL(fileURLWithPath: control), options: .atomic)
    }

    func write(_ status: RelayStatus) throws {
        try JSONEncoder().encode(status).write(to: URL(fileURLWithPath: self.status), options: .atomic)
    }

    /// Nil if there are none.
    func readSettings() throws -> RelaySettings? {
        guard let data = FileManager.default.contents(atPath: control) else { return nil }
        let settings = try JSONDecoder().decode(RelaySettings.self, from: data)
        guard settings.isValid else { throw ChaosError.file(control, "has settings out of bounds") }
        return settings
    }

    /// Nil if the relay does not run yet.
    package func readStatus() throws -> RelayStatus? {
        guard let data = FileManager.default.contents(atPath: status) else { return nil }
        return try JSONDecoder().decode(RelayStatus.self, from: data)
    }

    /// Waits until the relay follows these settings. Throws `ChaosError.late` if it does not.
    @discardableResult
    package func apply(_ settings: RelaySettings, seconds: Double = 20) async throws -> RelayStatus {
        try write(settings)
        return try await awaitStatus(seconds: seconds) { $0.settings == settings }
    }

    /// Waits for a status for which the condition holds. Throws `ChaosError.late` if there is none in time.
    @discardableResult
    package func awaitStatus(
        seconds: Double = 20, _ isWanted: (RelayStatus) -> Bool = { _ in true }
    ) async throws -> RelayStatus {
        guard
            let status = try await poll(
                seconds: seconds, every: 10, { try readStatus().flatMap { isWanted($0) ? $0 : nil } })
        else { throw ChaosError.late("the relay of \(status) does not have the expected status after \(seconds) s") }
        return status
    }
}

/// What a relay does to the bytes that pass through it; nothing by default.
package struct RelaySettings: Codable, Hashable, Sendable {
    /// How long every piece waits in each direction, 0...60,000.
    package var delayMilliseconds = 0
    /// The wait is up to this much longer or shorter, drawn for every piece; 0...`delayMilliseconds`. The order stays.
    package var jitterMilliseconds = 0
    /// A connection breaks at about this age, half as much more or less, right after a piece has been passed on to the
    /// target and nothing follows it: the sender does not learn that it has arrived. 1...3,600,000; nil: none breaks.
    package var lifeMilliseconds: Int?

    package init(
        delayMilliseconds: Int = 0, jitterMilliseconds: Int = 0, lifeMilliseconds: Int? = nil
    ) {
        self.delayMilliseconds = delayMilliseconds
        self.jitterMilliseconds = jitterMilliseconds
        self.lifeMilliseconds = lifeMilliseconds
    }

    /// Whether every field is within its bounds.
    package var isValid: Bool {
        (0...60_000).contains(delayMilliseconds) && (0...delayMilliseconds).contains(jitterMilliseconds)
            && lifeMilliseconds.map { (1...3_600_000).contains($0) } ?? true
    }
}

/// What a relay has done since it began, and the settings that it follows.
package struct RelayStatus: Codable, Equatable, Sendable {
    package var settings = RelaySettings()
    /// Connections that were accepted.
    package var connections = 0
    /// Those of them that the target refused.
    package var refusedConnections = 0
    /// Those of them that were broken after a piece had been passed on.
    package var brokenConnections = 0
    /// Pieces that were passed on in both directions.
    package var pieces = 0
    /// Those of them that had to wait.
    package var delayedPieces = 0
    package var bytes = 0
    /// The most that one direction of a connection has held at once.
    package var mostHeldBytes = 0

    package init() {}
}

/// Where a relay listens, or the target that it passes bytes on to.
package struct RelayAddress: Hashable, Sendable, CustomStringConvertible {
    /// An IPv4 address.
    package let host: String
    /// 0...65,535. A listener with 0 gets a free port.
    package let port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Parses `host:port`; nil if it is not valid.
    package init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let port = Int(parts[1]), (0...65_535).contains(port) else { return nil }
        let numbers = parts[0].split(separator: ".", omittingEmptySubsequences: false)
        guard numbers.count == 4, numbers.allSatisfy({ UInt8($0) != nil }) else { return nil }
        self.init(host: String(parts[0]), port: port)
    }

    package var description: String { "\(host):\(port)" }
}
