import API
import Basics

extension LabelRow {
    /// Its line for `POST /labels`, with the line's end.
    public var jsonLine: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            // An import stores the id of a row as its reference.
            if let id, PaymentRow.isClusterID(id.utf8) {
                json.field("transaction_id", id)
            } else {
                json.field("reference", reference ?? id ?? "")
            }
            json.field("label", isFraud ? "fraud" : "legitimate")
            if let source { json.field("source", source) }
            if let microseconds { json.field("labelled_at", RFC3339.text(microseconds)) }
        }
        return json.bytes + [UInt8(ascii: "\n")]
    }
}
