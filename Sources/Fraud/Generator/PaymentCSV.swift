import Basics
import Detection

/// Writes simulated payments as CSV lines, with the columns of `redoubt replay`, `train` and `evaluate` and the column
/// `pattern`, which is not used for training.
public enum PaymentCSV {
    public static let header =
        "tx_id,timestamp,customer_id,terminal_id,amount,is_fraud,currency,country,device_id,channel,location,"
        + "labelled_at,pattern"
    public static let headerWithAddress = header + ",ip"

    /// The payment's line without a line end. `time` formats microseconds since 1970 as RFC 3339.
    public static func line(_ payment: GeneratedPayment, withAddress: Bool = false, time: (Int64) -> String) -> String {
        let cents = String(payment.amountMinor % 100)
        let amount = "\(payment.amountMinor / 100).\(cents.utf8.count == 1 ? "0" : "")\(cents)"
        let country = GeneratedCountry.all[payment.country]
        var cells: [String] = [
            String(payment.number), time(payment.occurredAtMicroseconds), payment.userID, payment.merchantID, amount,
            payment.isFraud ? "1" : "0", payment.currency.description, country.tag.description, payment.deviceID ?? "",
            payment.channel.name, country.towns[payment.town], payment.labelledAtMicroseconds.map(time) ?? "",
            payment.pattern?.rawValue ?? "",
        ]
        if withAddress { cells.append(payment.ip ?? "") }
        return cells.joined(separator: ",")
    }
}
