import Events

/// A customer's latest payments up to the present one, newest first, as far as each came within an hour of the one
/// before.
///
/// It is read from tokens, whose numbers are rounded. So "larger" is certain, and periods are upper bounds.
struct PaymentSeries {
    private var tokens: [Token]
    /// Seconds from each payment to the present one, at most.
    private var ages: [Double] = [0]

    init(_ observation: Observation, _ history: TokenSequence) {
        tokens = [observation.token]
        // Payments that arrive out of order have gaps that overlap. The count includes each payment once.
        let most = min(Double(observation.modelFeatures[.count24h]), Double(history.length + 1))
        var gap = Double(observation.modelFeatures[.gapSeconds])
        while Double(tokens.count + 1) <= most, 0...3600 ~= gap {
            let token = history[history.length - tokens.count]
            tokens.append(token)
            ages.append(ages[ages.count - 1] + gap)
            gap = Mathematics.exp2((Double(token[.gap]) + 0.5) / 4) - 1
        }
    }

    /// Payments, including the present one.
    var count: Int { tokens.count }

    /// A period that includes the latest `length` payments.
    func period(_ length: Int) -> String { Words.period(ages[length - 1]) }

    /// "4 payments within 15 minutes".
    func words(_ length: Int) -> String {
        let isTransfers = tokens[..<length].allSatisfy { $0[.channel] == PaymentChannel.transfer.rawValue }
        return "\(length) \(isTransfers ? "transfers" : "payments") within \(period(length))"
    }

    /// Positions of payments of at most a quarter of the usual amount that need no card in a shop.
    var smallPayments: [Int] {
        tokens.indices.filter {
            tokens[$0][.amountRatio] <= -32 && tokens[$0][.channel] != PaymentChannel.cardPresent.rawValue
        }
    }

    /// The latest payments that are each larger than the one before.
    var risingLength: Int { length { tokens[$0 - 1][.amount] > tokens[$0][.amount] } }

    /// The latest payments whose amounts differ from the present one by less than half.
    var similarLength: Int { length { abs(Int(tokens[0][.amount]) - Int(tokens[$0][.amount])) <= 4 } }

    /// The latest payments that went to one merchant.
    var sameMerchantLength: Int { length { tokens[$0 - 1][.merchant] == 1 } }

    /// How often the currency was another one than that of the payment before.
    var currencyChanges: Int { tokens.dropLast().count { $0[.currency] >= 2 } }

    /// 1, and one for each earlier payment up to the first that does not continue the series.
    private func length(_ continues: (Int) -> Bool) -> Int {
        var length = 1
        while length < tokens.count, continues(length) { length += 1 }
        return length
    }
}
