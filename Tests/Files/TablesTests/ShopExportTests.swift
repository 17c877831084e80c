import Detection
import PaymentTables
import Tables
import Testing

@Suite struct `Exports of shops and gateways` {
    private func read(_ column: String, _ words: String, mapping: String = "{}") throws -> ReadPayments {
        let rows = words.split(separator: ",").enumerated().map { "p\($0),2026-03-01 10:00,ada,5.50,\($1)" }
        return try ReadPayments(
            (["id,date,customer,amount,\(column)"] + rows).joined(separator: "\n"), mapping: mapping)
    }

    @Test func `have declines and unpaid orders under many names`() throws {
        let table = try read(
            "Status", "Processor Declined,expired,settling,wc-cancelled,AUTH_FAILURE,pending,refunded,processing")
        #expect(table.rows.map(\.id) == ["p0", "p2", "p4", "p6", "p7"])
        #expect(table.rows.map(\.outcome) == [.declined, .authorised, .declined, .authorised, nil])
        #expect(table.report.contains("nobody has paid") && table.report.contains("3 such rows"))
        let own = try read("Status", "paid,expired", mapping: "values: {outcome: {expired: declined}}")
        #expect(own.rows.map(\.outcome) == [.authorised, .declined])
    }

    @Test(arguments: ["frozen,paid", "paid,frozen", "paid,refund_failed", "declined,void_failed", "processing,frozen"])
    func `are refused for an unknown status beside a known one`(words: String) throws {
        let table = try read("Status", words)
        #expect(table.rows.isEmpty && table.report.contains("--value outcome:WORD=MEANING"))
    }

    @Test func `may have another thing's status`() throws {
        let table = try read("Status", "active,cancelled")
        #expect(table.rows.count == 2 && table.report.contains("counts as gone through"))
    }

    @Test func `name an unread column with declines`() throws {
        let table = try read("State", "paid,abgelehnt")
        #expect(table.rows.count == 2 && table.report.contains("--column outcome='State'"))
        #expect(try !read("State", "Texas,Ohio").report.contains("declines"))
        #expect(try read("Via", "192.0.2.7/32").report.contains("--column ip='Via'"))
    }

    @Test func `have refunds as credits only beside sales`() throws {
        #expect(try read("Type", "credit,sale").rows.map(\.kind) == [.refund, .payment])
        #expect(try read("Type", "credit,debit").rows.map(\.kind) == [.payment, .payment])
    }

    @Test func `name a column with IP addresses or the time in UTC`() throws {
        let header = "id,created,customer,amount,origin,created_gmt,modified_gmt\n"
        func rows(zone: String) -> String {
            header + "p1,2026-03-01 10:00\(zone),ada,5,,2026-03-01 09:00,2026-03-02 09:00\n"
                + "p2,2026-03-01 11:00\(zone),ada,5,2001:db8::7,2026-03-01 10:00,2026-03-02 09:00\n"
        }
        let report = try ReadPayments(rows(zone: "")).report
        #expect(report.contains("--column ip='origin'") && report.contains("--column occurred_at='created_gmt'"))
        #expect(!report.contains("'modified_gmt'"))
        #expect(try !ReadPayments(rows(zone: "+01:00")).report.contains("'created_gmt'"))
        let chosen = try ReadPayments(
            rows(zone: ""), mapping: "{columns: {occurred_at: created_gmt, ip: origin}, time_zone: Asia/Tokyo}")
        #expect(chosen.times.first == "2026-03-01T09:00:00Z" && !chosen.report.contains("Warning"))
    }
}
