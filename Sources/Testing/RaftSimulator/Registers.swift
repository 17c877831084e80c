internal import Basics
internal import CChecksum
internal import Raft
internal import RaftLog

/// The replicated state machine: registers, and the last request of every client with its outcome, so that a repeated
/// request has no second effect.
struct Registers {
    fileprivate struct Session {
        var number: UInt32 = 0
        /// nil before the first request.
        var outcome: Outcome?
    }

    private(set) var index = LogIndex.zero
    private var values: [UInt64]
    /// By client number.
    private var sessions: [Session] = []
    /// A hash of everything that was ever applied: equal on all nodes at one index.
    private(set) var digest: UInt64 = 0

    init(keys: Int) { values = Array(repeating: 0, count: keys) }

    subscript(key: UInt8) -> UInt64 { values[Int(key)] }

    /// The outcome of the client's last applied request, if it is this one.
    func outcome(of request: RequestID) -> Outcome? {
        let client = Int(request.client)
        return client < sessions.count && sessions[client].number == request.number ? sessions[client].outcome : nil
    }

    /// Claims to have applied entries that it has not: a bug that the simulator must find.
    mutating func skip(to index: LogIndex) { self.index = max(self.index, index) }

    /// Applies the entry at `index`, the next one.
    /// - Returns: the outcome of the command, and whether it took effect now, which a repeated one does not.
    mutating func apply(
        _ command: RegisterCommand?, at index: LogIndex, remembersRequests: Bool = true
    ) -> (outcome: Outcome, isNew: Bool)? {
        precondition(index == self.index.next, "entries are applied in order")
        self.index = index
        guard let command else {
            digest = Chain.link(digest, index.rawValue)
            return nil
        }
        let client = Int(command.request.client)
        while sessions.count <= client { sessions.append(Session()) }
        let last = sessions[client]
        if remembersRequests, let outcome = last.outcome, last.number >= command.request.number {
            digest = Chain.link(digest, index.rawValue)
            return (outcome, false)
        }
        let outcome: Outcome
        switch command.operation {
        case .put(let value):
            values[Int(command.key)] = value
            outcome = .written
        case .compareAndSet(let expected, let new):
            let holds = values[Int(command.key)] == expected
            if holds { values[Int(command.key)] = new }
            outcome = .swapped(holds)
        case .read: preconditionFailure("a read is not written to the log")
        }
        sessions[client] = Session(number: command.request.number, outcome: outcome)
        digest = Chain.link(Chain.link(digest, values[Int(command.key)]), UInt64(command.key) << 32 | UInt64(client))
        return (outcome, true)
    }
}

// MARK: Snapshots

extension Registers {
    /// With a checksum at its end.
    func snapshot() -> [UInt8] {
        var writer = ByteWriter()
        writer.write(index.rawValue)
        writer.write(digest)
        writer.writeArray(values)
        writer.writeArray(sessions)
        writer.write(Chain.checksum(writer.bytes[...]))
        return writer.bytes
    }

    /// nil if these are not the bytes of a snapshot.
    init?(snapshot bytes: [UInt8]) {
        let registers = bytes.withUnsafeBytes { raw in
            var reader = ByteReader(raw)
            return try? Registers(from: &reader, checksum: Chain.checksum(bytes.dropLast(4)))
        }
        guard let registers else { return nil }
        self = registers
    }

    private init(from reader: inout ByteReader, checksum: UInt32) throws(MalformedBytes) {
        index = LogIndex(try reader.read())
        digest = try reader.read()
        values = try reader.readArray()
        sessions = try reader.readArray()
        guard try reader.read(UInt32.self) == checksum else {
            throw MalformedBytes(offset: reader.offset, reason: "the checksum is wrong")
        }
    }
}

extension Registers.Session: ByteCodable {
    static let minimumByteCount = 5
    private static let outcomes: [Outcome?] = [nil, .written, .swapped(false), .swapped(true)]

    func encode(into writer: inout ByteWriter) {
        writer.write(number)
        writer.write(UInt8(Self.outcomes.firstIndex(of: outcome)!))
    }

    init(from reader: inout ByteReader) throws(MalformedBytes) {
        number = try reader.read()
        outcome = Self.outcomes[Int(try reader.read(UInt8.self)) % Self.outcomes.count]
    }
}

/// A running hash: equal chains mean equal logs.
enum Chain {
    static func link(_ chain: UInt64, _ value: UInt64) -> UInt64 {
        var mixed = (chain ^ value &* 0x9E37_79B9_7F4A_7C15) &+ 0x632B_E59B_D9B4_E019
        mixed = (mixed ^ (mixed >> 29)) &* 0xBF58_476D_1CE4_E5B9
        return mixed ^ (mixed >> 32)
    }

    /// The chain after an entry, given the one before it.
    static func link(_ chain: UInt64, _ entry: LogEntry) -> UInt64 {
        let content = UInt64(checksum(entry.payload[...])) << 8 | UInt64(entry.kind.rawValue)
        return link(link(chain, entry.term.rawValue), content)
    }

    static func checksum(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        bytes.withUnsafeBytes { raw in raw.baseAddress.map { redoubt_crc32c(0, $0, raw.count) } ?? 0 }
    }
}

/// What a client wants from one register.
package enum Operation: Hashable, Sendable {
    case put(UInt64)
    /// Sets `new` if the register holds `expected`. A register that was never written holds zero.
    case compareAndSet(expected: UInt64, new: UInt64)
    case read
}

package enum Outcome: Hashable, Sendable {
    case written
    case swapped(Bool)
    case value(UInt64)
}

/// The same for all repetitions of a request.
struct RequestID: Hashable {
    var client: UInt32
    var number: UInt32
}

/// A client's request. A write becomes an entry of the log.
struct RegisterCommand {
    var request: RequestID
    var key: UInt8
    var operation: Operation

    /// With `padding` zeros, so that entries differ in size.
    func encode(padding: Int) -> [UInt8] {
        let (kind, expected, value): (UInt8, UInt64, UInt64) =
            switch operation {
            case .put(let value): (1, 0, value)
            case .compareAndSet(let expected, let new): (2, expected, new)
            case .read: preconditionFailure("a read is not written to the log")
            }
        var writer = ByteWriter(reservingCapacity: 26 + padding)
        writer.write(request.client)
        writer.write(request.number)
        writer.write(key)
        writer.write(kind)
        writer.write(expected)
        writer.write(value)
        writer.append([UInt8](repeating: 0, count: padding))
        return writer.bytes
    }
}

extension RegisterCommand {
    init(decoding bytes: [UInt8]) throws(MalformedBytes) {
        self = try bytes.withUnsafeBufferPointer { buffer throws(MalformedBytes) in
            var reader = ByteReader(UnsafeRawBufferPointer(buffer))
            let request = RequestID(client: try reader.read(), number: try reader.read())
            let key = try reader.read(UInt8.self)
            let isPut = try reader.read(UInt8.self) == 1
            let (expected, value) = (try reader.read(UInt64.self), try reader.read(UInt64.self))
            return RegisterCommand(
                request: request, key: key,
                operation: isPut ? .put(value) : .compareAndSet(expected: expected, new: value))
        }
    }
}
