import Tables

extension ProviderLayout {
    static let adyen: [ProviderLayout] = [disputeReport, accounting, settlement, paymentList, received]

    // Adyen's journal types.
    private static let settled = "Settled, SettledBulk, SettledExternally, SettledExternallyWithInfo"
    private static let refunded = "Refunded, RefundedBulk, RefundedExternally, RefundedExternallyWithInfo"
    private static let undecided = "Received, AuthorisedPending, Error, Retried"
    private static let laterSteps = """
        SentForSettle, SettleScheduled, SettledInInstallments, SettledReversed, CaptureFailed, Cancelled, Expired
        RefundAuthorised, RefundScheduled, RefundedInInstallments, RefundedReversed, RefundFailed, RefundNotCleared
        Chargeback, SecondChargeback, ChargebackReversed, ChargebackExternally, ChargebackExternallyWithInfo
        ChargebackReversedExternallyWithInfo
        """
    private static let instalments = "SettledInstallment, RefundedInstallment, SuspendInstallment"
    private static let ownMoney = """
        Fee, MiscCosts, PaymentCost, InvoiceDeduction, MerchantPayout, MerchantPayin, MerchantPayinReversed
        AcquirerPayout, Balancetransfer, DepositCorrection, ReserveAdjustment, ManualCorrected, MatchedStatement
        BankInstructionReturned, EpaPaid, XASTransfer, SentForPayout, RefusedPayout, PaidOut, PaidOutReversed
        """

    /// What the latest status of a payment says about its authorisation.
    private static let latestOutcomes = meanings([
        "authorised": "Authorised, SentForRefund, \(settled), \(refunded), \(laterSteps), \(instalments)",
        "declined": "Refused", "": undecided, skip: ownMoney,
    ])

    private static let responses = meanings([
        "authorised": "approved, partially_approved",
        "declined": """
        declined, declined_non_generic, referral, block_card, card_expired, invalid_amount, invalid_card_number
        issuer_unavailable, not_supported, not_3d_authenticated, not_enough_balance, acquirer_fraud, cancelled
        shopper_cancelled, invalid_pin, pin_tries_exceeded, pin_validation_not_possible, fraud, fraud_cancelled
        not_submitted, transaction_not_permitted, cvc_declined, restricted_card, revocation_of_auth, avs_declined
        withdrawal_amount_exceeded, withdrawal_count_exceeded, issuer_suspected_fraud, pin_required, cvm_required
        no_checking_account, no_savings_account, mobile_pin_required, online_pin_required, contactless_fallback
        authentication_required, rreq_not_received, ban_current_aid, threed_secure_error, try_another_interface
        chip_downgrade_mode, erps_block, security_violation
        """,
        "": "pending, error, unknown",
    ])

    /// The fraud categories of Visa, Mastercard, American Express and Discover.
    private static let fraudCodes = Set(
        list(
            """
            10.1, 10.2, 10.3, 10.4, 10.5
            4837, 4840, 4863, 4870, 4871
            F24, F29, F30, F31, 4540
            UA01, UA02, UA05, UA06, 7030
            """))

    /// - Parameter needed: the columns that mark the report. Any report can have the others.
    private static func report(
        _ name: String, _ needed: [ColumnRole: [String]], values: [ColumnRole: [String: String]]
    ) -> ProviderLayout {
        let columns: [ColumnRole: [String]] = [
            .id: ["Psp Reference"], .timeZone: ["TimeZone"], .merchant: ["Merchant Account", "Account"],
            .userID: ["Shopper Reference"], .ip: ["Shopper IP"], .country: ["Shopper Country"],
            .channel: ["Shopper Interaction"], .providerReference: ["Merchant Reference"],
        ]
        var values = values
        values[.channel] = meanings(
            ["online": "Ecommerce", "card_present": "POS", "other": "Moto, ContAuth"], other: "")
        values[.country] = ["unknown": "", "zz": ""]
        return ProviderLayout(
            name: name, marks: [["Psp Reference"], ["Merchant Account", "Merchant Reference"]] + Array(needed.values),
            mapping: reading(
                columns.merging(needed) { $1 },
                fields: [
                    "email": ["Shopper Email"], "bin": ["Issuer Id"], "card_country": ["Issuer Country"],
                    "card_last4": ["Shopper PAN"], "billing_country": ["Billing Country"],
                    "shipping_country": ["Delivery Country"], "order": ["Merchant Reference"],
                ], values: values, ignored: "Status, Type, Record Type"))
    }

    /// A report with a row for each step. All steps have the Psp Reference of the payment, so a refund can't keep it.
    private static func journal(_ name: String, _ needed: [ColumnRole: [String]], kinds: [String: String]) -> Self {
        var layout = report(name, needed, values: [.kind: meanings(kinds)])
        layout.derive = { cell throws(TableError) in
            let type = cell("Record Type", "Type").lowercased()
            guard type == "sentforrefund" || type.hasPrefix("refund") else {
                let outcome = latestOutcomes[type] ?? ""
                return [.outcome: outcome == skip ? "" : outcome]
            }
            let id = cell("Modification Psp Reference", "Modification Reference")
            return [.id: id == cell("Psp Reference") ? "" : try WrittenID.read(id) ?? ""]
        }
        return layout
    }

    /// The Main Amount of Settled and Refunded is net of fees, so the earlier steps count.
    private static let accounting = journal(
        "Adyen's payment accounting report",
        [
            .occurredAt: ["Booking Date"], .kind: ["Record Type"], .amount: ["Main Amount"],
            .currency: ["Main Currency"],
        ],
        kinds: [
            "payment": "Authorised, Refused", "refund": "SentForRefund",
            skip: "\(undecided), \(settled), \(refunded), \(laterSteps), \(instalments), \(ownMoney)",
        ])

    private static let settlement = journal(
        "Adyen's settlement details",
        [
            .occurredAt: ["Creation Date"], .kind: ["Type"], .amount: ["Gross Credit (GC)", "Gross Debit (GC)"],
            .currency: ["Gross Currency"],
        ], kinds: ["payment": settled, "refund": refunded, skip: "\(laterSteps), \(ownMoney)"])

    /// One row for each payment, with its latest status.
    private static let paymentList = report(
        "Adyen's payment list",
        [.occurredAt: ["Creation Date"], .outcome: ["Status"], .amount: ["Value", "Amount"], .currency: ["Currency"]],
        values: [.outcome: latestOutcomes])

    /// A row of type Refunded could be a refund or a refunded payment, so it stays unknown.
    private static var received: ProviderLayout {
        let payments = "Payment, Authorised, Refused, Cancelled, Expired, SentForSettle, \(undecided), \(settled)"
        var layout = report(
            "Adyen's received payment details",
            [.occurredAt: ["Creation Date"], .kind: ["Type"], .amount: ["Amount"], .currency: ["Currency"]],
            values: [.kind: meanings(["payment": payments, skip: ownMoney])])
        layout.mapping.columns[.outcome] = ["Acquirer Response"]
        layout.derive = { cell in
            let (response, byType) = (cell("Acquirer Response"), latestOutcomes[cell("Type").lowercased()] ?? "")
            let outcome =
                response.isEmpty || byType == "declined" ? byType : responses[response.lowercased()] ?? unknown
            return [.outcome: outcome, .outcomeCode: outcome == "declined" ? response : ""]
        }
        return layout
    }

    private static let disputeReport = ProviderLayout(
        name: "Adyen's disputes", hasLabels: true,
        marks: [["Psp Reference"], ["Record Type"], ["Record Date"], ["Dispute Reason", "CB Reason Code"]],
        mapping: reading(
            [
                .reference: ["Psp Reference"], .labelledAt: ["Record Date"], .kind: ["Record Type"],
                .timeZone: ["Record Date TimeZone", "TimeZone"], .label: ["CB Reason Code", "Dispute Reason"],
                .providerReference: ["Merchant Reference"],
            ],
            values: [
                .kind: meanings(
                    ["": "NotificationOfFraud, NotificationOfChargeback, Chargeback, SecondChargeback"], other: skip)
            ], constants: [.labelSource: "chargeback"]),
        derive: { cell in
            let reason = cell("Dispute Reason").lowercased()
            let isFraud =
                cell("Record Type").lowercased() == "notificationoffraud" || fraudCodes.contains(cell("CB Reason Code"))
                || ["fraud", "other fraud", "no cardholder authori"].contains { reason.hasPrefix($0) }
            return [.label: isFraud ? "fraud" : skip]
        })
}
