import Detection
import NIOCore

/// Twelve own fields as a shop sends them, and rules with eight counters that read them.
enum SampleFields {
    /// The standard rules come first.
    static let rules =
        RuleProgram.standardText + """

              - {id: many_cards, when: counters.cards_on_ip > 50 or counters.cards_of_user > 50, points: 0.5}
              - {id: busy_card, when: counters.tries_of_card > 500 or counters.spent_by_card > 90_000, points: 0.5}
              - {id: shared_email, when: counters.users_of_email > 50 or counters.tries_of_bin > 90_000, points: 0.5}
              - {id: new_card, when: counters.card_age < 1h and counters.declines_on_ip > 50, points: 0.5}
              - {id: card_abroad, when: fields.prepaid and fields.card_country != fields.ip_country, points: 0.3}
              - {id: failed_check, when: fields.cvc_check == "fail" and fields.account_age_days < 2, points: 0.5}
            fields:
              {card: id, bin: id, email: email, client_ip: ip, prepaid: boolean, account_age_days: number, items: number,
               card_country: country, ip_country: country, cvc_check: text, postcode: text, category: text}
            counters:
              cards_on_ip: {by: fields.client_ip, distinct: fields.card, within: 1h}
              cards_of_user: {by: user, distinct: fields.card, within: 2d}
              users_of_email: {by: fields.email, distinct: user, within: 30d}
              tries_of_card: {by: fields.card, within: 1h}
              tries_of_bin: {by: fields.bin, within: 6h}
              spent_by_card: {by: fields.card, sum: amount, in: EUR, where: kind == payment, within: 10m}
              declines_on_ip: {by: fields.client_ip, where: outcome == declined, within: 1h}
              card_age: {by: [user, fields.card], since: first, within: 90d}

            """

    /// Adds the fields to the line of JSON at the end of the buffer.
    static func add(ofUser user: Int, to buffer: inout ByteBuffer) {
        func write(_ front: StaticString, _ number: Int) {
            buffer.writeStaticString(front)
            buffer.writeString(String(number))
        }
        buffer.moveWriterIndex(to: buffer.writerIndex - 2)
        write(#","fields":{"card":"fp_"#, user)
        write(#"","bin":""#, 400_000 + user % 5_000)
        write(#"","email":"user"#, user)
        write(#"@example.org","client_ip":"10."#, user >> 16 & 255)
        write(".", user >> 8 & 255)
        write(".", user & 255)
        write(#"","prepaid":false,"account_age_days":"#, user % 900)
        write(#","items":"#, 1 + user % 5)
        write(#","card_country":"DE","ip_country":"DE","cvc_check":"pass","postcode":""#, 10_000 + user % 80_000)
        buffer.writeStaticString("\",\"category\":\"books\"}}\n")
    }
}
