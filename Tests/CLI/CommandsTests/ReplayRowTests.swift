import DataCommands
import Foundation
import NIOCore
import PaymentTables
import Tables
import Testing

@Suite("Rows of a file as transactions")
struct ReplayRowTests {
    private static let header = "tx_id,timestamp,customer_id,terminal_id,amount\n"

    private func replay(_ text: String, batch: Int = 1_000) throws -> (
        payments: [[String: Any]], batches: [ReplayBatch], note: String?
    ) {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID().uuidString).csv").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        let source = try ReplaySource(paths: [path], options: ReadingOptions(), limit: nil)
        var body = ByteBuffer()
        var batches: [ReplayBatch] = []
        while true {
            let rows = try source.next(batch, into: &body)
            guard rows.rows > 0 else { break }
            batches.append(rows)
        }
        let payments = try String(buffer: body).split(separator: "\n").map { line in
            try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
        }
        return (payments, batches, source.note)
    }

    private func payment(_ row: String, header: String = ReplayRowTests.header) throws -> [String: Any] {
        try #require(try replay(header + row + "\n").payments.first)
    }

    @Test("A row becomes a transaction with an id of its time")
    func row() throws {
        let payment = try payment("12,2018-04-01T00:00:31Z,596,3156,57.16")
        #expect(payment["user_id"] as? String == "596")
        #expect(payment["merchant"] as? String == "terminal 3156")
        #expect(payment["amount"] as? String == "57.16")
        #expect(payment["occurred_at"] as? String == "2018-04-01T00:00:31Z")
        // 1,522,540,831,000 ms in ten digits of base 32, and 80 bits of the SHA-256 of the row with its currency. Another
        // version must not store the row a second time.
        #expect(payment["transaction_id"] as? String == "txn_01C9Z82R8RH5JK89ZG8NMAJ3P7")
    }

    @Test("The same row has the same id, whatever is beside it and however it is written")
    func identity() throws {
        let id = try payment("12,2018-04-01T00:00:31Z,596,3156,57.16")["transaction_id"] as? String
        let others = [
            ("is_fraud,amount,tx_id,terminal_id,timestamp,customer_id\n", "1,57.16,12,3156,2018-04-01T00:00:31Z,596"),
            ("Tx ID;Timestamp;Customer ID;Terminal ID;Amount\n", "12;01.04.2018 00:00:31;\"596\";3156;57,16 €"),
            (Self.header, "\"12\",2018-04-01 02:00:31+02:00,596,3156,57.16"),
        ]
        for (header, row) in others {
            #expect(try payment(row, header: header)["transaction_id"] as? String == id)
        }
        #expect(try payment("13,2018-04-01T00:00:31Z,596,3156,57.16")["transaction_id"] as? String != id)
    }

    @Test("Times that 0.1.0 took keep the ids that it gave them")
    func oldTimes() throws {
        let ids = try ["2018-04-01 00:00:31", "2018-04-01T00:00:31", "2018-04-01 00:00:31Z"].map {
            try payment("12,\($0),596,3156,57.16")["transaction_id"] as? String
        }
        #expect(
            ids == [
                "txn_01C9Z82R8RH0R2SRWMVKDCBSQ2", "txn_01C9Z82R8RMHB3F3CCTJ8EXG9B", "txn_01C9Z82R8RTJ3X0YEYD3H6Z1TE",
            ])
    }

    @Test("Text may have quotes and commas, and a town its country")
    func text() throws {
        let payment = try payment(
            "1,2026-12-01 10:00,a,b,1,\"Café \"\"Zum, Eck\"\" A\\B\",DE,d1,online",
            header: "tx_id,timestamp,customer_id,terminal_id,amount,location,country,device_id,channel\n")
        #expect(payment["location"] as? String == "Café \"Zum, Eck\" A\\B, DE")
        #expect(payment["device_id"] as? String == "d1")
        #expect(payment["channel"] as? String == "online")
    }

    @Test("A currency in small letters is taken, and noted once with its line")
    func spelling() throws {
        let rows = ["EUR", "eur", "usd"].enumerated().map { "\($0),2026-12-02T08:00:00Z,a,t1,10.00,\($1)\n" }.joined()
        let (payments, _, note) = try replay(Self.header.dropLast() + ",currency\n" + rows)
        #expect(payments.count == 3)
        #expect(try #require(note).hasSuffix(".csv: line 3: eur was read as EUR"))
        #expect(try replay(Self.header + "1,2026-12-02T08:00:00Z,a,t1,10.00\n").note == nil)
    }

    @Test("A payment that is in the file twice is once in a request, and each line knows its place")
    func repeated() throws {
        let row = ",2026-12-02T08:00:00Z,a,t1,10.00\n"
        let (payments, batches, _) = try replay(Self.header + "1\(row)2\(row)2\(row)\n3\(row)")
        #expect(payments.count == 3)
        #expect(batches.map(\.rows) == [4])
        #expect(batches.map(\.repeated) == [1])
        #expect(batches.flatMap { $0.places.map { $0.line } } == [2, 3, 6])
        // Without an id, equal rows are different payments.
        let nameless = String(repeating: "2026-12-02T08:00:00Z,a,t1,10.00\n", count: 3)
        let ids = try replay("timestamp,customer_id,terminal_id,amount\n" + nameless).payments.map {
            $0["transaction_id"] as? String
        }
        #expect(Set(ids).count == 3)
    }
}
