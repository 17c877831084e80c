import API
import Basics
import Detection
import PaymentTables
import Tables
import Testing

@Suite("A table of payments")
struct PaymentTableTests {
    private let fixture: TableFixture

    init() throws { fixture = try TableFixture() }

    private static let exponents: [String: UInt8] = ["EUR": 2, "USD": 2, "GBP": 2, "JPY": 0, "CNY": 2, "KWD": 3]

    /// Each payment in a few words.
    private func payments(
        _ text: String, isLabelled: Bool = false, options: ReadingOptions = ReadingOptions()
    ) throws -> [String] {
        var options = options
        (options.labels, options.isStreamed) = (isLabelled ? .required : .ignored, true)
        let table = try PaymentTable(path: fixture.write(text), options: options) { Self.exponents["\($0)"] }
        var payments: [String] = []
        while try table.next({ row, _ in
            let words = [
                row.id ?? "\(row.number)", RFC3339.text(row.microseconds), row.userID, row.merchantID ?? row.merchant,
                row.money?.text, row.money?.currency.description, row.isFraud?.description,
            ]
            payments.append(words.compactMap(\.self).joined(separator: " "))
        }) {}
        return payments
    }

    @Test(
        "may have the columns of a public data set",
        arguments: [
            (
                """
                ,TRANSACTION_ID,TX_DATETIME,CUSTOMER_ID,TERMINAL_ID,TX_AMOUNT,TX_TIME_SECONDS,TX_FRAUD,TX_FRAUD_SCENARIO
                0,7,2018-04-01 00:00:31,596,3156,57.16,31,1,2
                """, "7 2018-04-01T00:00:31Z 596 3156 57.16 EUR true"
            ),
            (
                """
                ,trans_date_trans_time,cc_num,merchant,category,amt,state,trans_num,unix_time,is_fraud
                0,2019-01-01 00:00:18,2703186189652095,"fraud_Rippin, Kub and Mann",misc_net,4.97,NC,0b242a,1325376018,0
                """, "0b242a 2019-01-01T00:00:18Z 2703186189652095 fraud_Rippin, Kub and Mann 4.97 EUR false"
            ),
            (
                """
                step,type,amount,nameOrig,oldbalanceOrg,newbalanceOrig,nameDest,oldbalanceDest,isFraud,isFlaggedFraud
                25,PAYMENT,9839.64,C1231006815,170136.0,160296.36,M1979787155,0.0,1,0
                """, "1 2018-01-02T01:00:00Z C1231006815 M1979787155 9839.64 EUR true"
            ),
            (
                """
                step,customer,age,gender,zipcodeOri,merchant,zipMerchant,category,amount,fraud
                2,'C1093826151','4','M','28007','M348934600','28007','es_transportation',4.55,0
                """, "1 2018-01-03T00:00:00Z C1093826151 M348934600 4.55 EUR false"
            ),
            (
                """
                TransactionID,isFraud,TransactionDT,TransactionAmt,ProductCD,card1,card2,card3
                2987000,0,86400,68.5,W,13926,,150.0
                2987001,0,86400,37.098,W,13926,,150.0
                """, "2987001 2018-01-02T00:00:00Z 13926 W 37.10 EUR false"
            ),
        ])
    func publicData(text: String, payment: String) throws {
        #expect(try payments(text, isLabelled: true).last == payment)
    }

    private static let header = "tx_id,timestamp,customer_id,terminal_id,amount\n"

    @Test("may have a title, notes, totals and a second header around its payments")
    func surroundings() throws {
        let rows = """
            Köln report,,,,

            # Exported: 2026-12-01
            Tx ID,Timestamp ,Customer Id,TERMINAL_ID,Amount
            1,2026-12-01 10:00:00,a,b,1.50
            Tx ID,Timestamp ,Customer Id,TERMINAL_ID,Amount
            2,2026-12-01 11:00:00,a,b,2.50
            Total,,,,4.00
            ```
            """
        #expect(
            try payments(rows) == ["1 2026-12-01T10:00:00Z a b 1.50 EUR", "2 2026-12-01T11:00:00Z a b 2.50 EUR"])
    }

    @Test("has amounts in the currency of their column, of their sign or of the options")
    func currencies() throws {
        var options = ReadingOptions()
        try options.mapping.set(constant: "USD", as: "currency")
        let header = "timestamp,customer_id,terminal_id,amount,currency\n"
        let rows = [
            ("12.50,GBP", "12.50 GBP"), ("£12.50,", "12.50 GBP"), ("12.50 €,EUR", "12.50 EUR"),
            ("$12.50,", "12.50 USD"),
            ("JPY 1250,", "1250 JPY"), ("¥12.50,CNY", "12.50 CNY"), ("12.50,", "12.50 USD"), ("1.250,KWD", "1.250 KWD"),
        ]
        for (cells, amount) in rows {
            let payment = try payments(header + "2026-12-01,a,b," + cells, options: options)
            #expect(payment == ["1 2026-12-01T00:00:00Z a b \(amount)"])
        }
    }

    @Test(
        "with a row that is no payment is refused, with its line",
        arguments: [
            ("1,2026-12-01T10:00:00Z,a,b,12,50\n", "line 2: 6 fields where the header has 5"),
            ("1,2026-12-01T10:00:00Z,a,b\n", "line 2: 4 fields where the header has 5"),
            ("1,2026-12-01T10:00:00Z,2.70319E+15,b,12\n", "line 2: customer_id '2.70319E+15' is an id that"),
            ("1,2026-12-01T10:00:00Z,a,,12\n", "line 2: merchant is required"),
            ("1,2026-02-30T10:00:00Z,a,b,12\n", "line 2: timestamp '2026-02-30T10:00:00Z'"),
            ("1,2026-12-01T10:00:00Z,a,b,-5\n", "line 2: amount '-5' is negative"),
            ("1,2026-12-01T10:00:00Z,a,b,$5\n", "--currency"),
            ("1,2026-12-01T10:00:00Z,a,b,5 apples\n", "line 2: amount '5 apples'"),
            ("1,2026-12-01T10:00:00Z,a,b,5 ABC\n", "line 2: there is no currency 'ABC'"),
            ("\"1\n\",2026-12-01T10:00:00Z,a,b,12\n2,2026-12-01T10:00:00Z,a,b,x\n", "line 4: amount 'x'"),
            ("Total,,,,12\n2,2026-12-01T10:00:00Z,a,b,12\n", "line 2 has no payment, but payments follow"),
        ])
    func refusals(rows: String, message: String) throws {
        let error = #expect(throws: TableError.self) { try payments(Self.header + rows) }
        #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    }

    @Test("without quotes around decimal commas is refused, also where an empty cell hides them")
    func splitAmounts() throws {
        let header = "timestamp,customer_id,terminal_id,amount,device_id\n"
        for cells in ["12,50,", "12,5,", "12,50,d1"] {
            let error = #expect(throws: TableError.self) { try payments(header + "2026-12-01,a,b,\(cells)\n") }
            #expect(error?.description.contains("line 2: 6 fields where the header has 5") == true, "\(cells)")
        }
        // Some programs end each row with a comma.
        for cells in ["12.50,77,", "12,d1,", "12,,"] {
            #expect(try payments(header + "2026-12-01,a,b,\(cells)\n").count == 1)
        }
        let labelled = "timestamp,customer_id,terminal_id,amount,is_fraud\n2026-12-01,a,b,12,1,\n"
        #expect(try payments(labelled, isLabelled: true) == ["1 2026-12-01T00:00:00Z a b 12.00 EUR true"])
    }

    @Test("has t and f only as answers: beside other labels, f may be a fraud")
    func letters() throws {
        let rows = "2026-12-01,a,b,12,f\n2026-12-01,a,b,12,t\n"
        let payments = try payments("timestamp,customer_id,terminal_id,amount,is_fraud\n" + rows, isLabelled: true)
        #expect(payments.map { $0.hasSuffix("true") } == [false, true])
        let error = #expect(throws: TableError.self) {
            try self.payments("timestamp,customer_id,terminal_id,amount,label\n" + rows, isLabelled: true)
        }
        #expect(error?.description.contains("line 2: label is 'f', not 0 or 1") == true)
    }

    @Test("that ends within a row is refused")
    func cut() throws {
        let header = "tx_id,timestamp,customer_id,terminal_id,amount,memo\n"
        #expect(try payments(header + "1,2026-12-01T10:00:00Z,a,b,80\n").count == 1)
        let error = #expect(throws: TableError.self) { try payments(header + "1,2026-12-01T10:00:00Z,a,b,8") }
        #expect(error?.description.contains("is the file cut?") == true)
    }

    @Test("needs its columns, each once")
    func columns() throws {
        let missing = #expect(throws: TableError.self) { try payments("tx_id;timestamp;buyer;sum\n1;2;3;4") }
        #expect(missing?.description.contains("no column for user_id, amount") == true)
        let twice = #expect(throws: TableError.self) {
            try payments("timestamp,customer_id,terminal_id,amount,Amount\n")
        }
        #expect(twice?.description.contains("'amount' twice") == true)
    }
}
