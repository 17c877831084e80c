import Foundation
import Ledger
import Security
import Testing

@Test func `a stored dead letter has no card data, and its detail only encrypted`() throws {
    let sealer = Sealer(key: SealingKey(bytes: [UInt8](repeating: 1, count: 32)))
    let partition = StreamPartition(topic: "orders", number: 0)
    let value = #"{"user_id":"4111111111111111","n":4242424242424242,"cvv":737,"memo":"\"5555 5555 5555 4444\" it is"}"#
    let content = DeadLetterContent(key: nil, value: Array(value.utf8)).seal(at: 7, of: partition, sealer)
    let sent = DeadLetter(offset: 7, reason: "invalid_fields", detail: "amount '12,x' is no number", content: content)

    let letter = sent.protected(in: partition, sealer)

    #expect(letter == sent.protected(in: partition, sealer) && letter == letter.protected(in: partition, sealer))
    #expect(letter.detail.isEmpty && letter.detail(in: partition, sealer) == sent.detail)
    let kept = try DeadLetterContent(opening: letter.content, at: 7, of: partition, sealer)
    let json = try JSONDecoder().decode([String: String].self, from: Data(kept.value ?? []))
    #expect(json["user_id"] == "4111111111111111" && json["n"]?.hasPrefix("424242******4242~") == true)
    #expect(json["cvv"] == "***" && json["memo"] == #""5555 55** **** 4444" it is"#)
}
