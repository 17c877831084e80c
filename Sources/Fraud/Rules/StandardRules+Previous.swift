/// The standard rules of version 0.4. A cluster uses them until its upgrade is finished, and backtests for the payments from
/// before that. They must never change.
extension RuleProgram {
    static let previousStandard = compiledStandard(
        firstRules + previousAttackRules + originRules + previousDetailRules + lastRules)

    private static let previousAttackRules = """
          - id: user_had_fraud
            when: user_frauds_28d >= 1 and ratio_to_mean >= 3 and kind == payment
            points: 0.4
            reason: "{amount} is {ratio_to_mean|times} this customer's usual amount, and the customer had known fraud within 28 days"

          # Attacks. A stranger is a customer who is new to the device, IP address or network, and uses no known device.
          - id: tiny_first_payments
            when: >-
              amount_rank >= 0.97 and amount <= 5 EUR and merchant_amount_z <= -2.5 and user_payments == 0
              and (device_surge >= 12 or ip_surge >= 20 and ip_stranger_share >= 0.9) and kind == payment
            decision: block
            reason: "{amount}, one of many tiny first payments from the same device or IP address"
          - id: card_test
            description: Strangers who pay tiny amounts, or are declined one after another. Blocked attempts lower the share of declines.
            when: >-
              user_payments == 0 and kind == payment
              and (amount_rank >= 0.9 and merchant_amount_z <= -2 and amount <= 10 EUR
              and (device_surge >= 9 or network_surge >= 9 and network_stranger_share >= 0.9)
              or device_decline_share >= 0.7 and (device_users >= 6 or device_strangers_of_day >= 13)
              or fallback(device_payments, 0) == 0 and network_decline_share * network_payments >= 9
              and (network_decline_share >= 0.75 and network_strangers_of_day >= 13
              or network_decline_share >= 0.3 and network_surge >= 12 and network_stranger_share >= 0.95))
            decision: block
            reason: "{amount}, one of many tiny or declined first payments from the same device or network"
          - id: many_declines
            description: One account that tries out cards. Honest customers give up sooner.
            when: (declines_1h >= 12 or declines_1h >= 5 and amount_rank >= 0.97 and amount <= 5 EUR) and kind == payment
            decision: block
            reason: "at least {declines_1h|number} attempts of this customer were declined within 1 hour"
          - id: crowd_on_device
            description: Card testing, or stolen accounts.
            when: device_surge >= 8 and device_stranger_share >= 0.2 and kind == payment
            points: 0.9
            reason: "about {device_strangers - device_strangers % 1|number} new customers on this device within an hour"
          - id: crowd_on_network
            description: The same from changing devices. A class on one Wi-Fi network pays ordinary amounts.
            when: >-
              ((ip_surge >= 8 or network_surge >= 8)
              and (amount_rank >= 0.97 and amount <= 5 EUR and merchant_amount_z <= -2 or network_surge >= 40)
              or network_surge >= 3 and user_payments == 0
              and (network_users >= 4 and (amount_rank >= 0.95 and merchant_amount_z <= -1.5 or network_decline_share >= 0.7)
              or network_strangers_of_day >= 35 and network_stranger_share >= 0.99 and network_known_hours < 48))
              and network_stranger_share >= 0.8
              and (device_is_new or not known(device_is_new)) and kind == payment
            points: 0.9
            reason: "about {network_strangers - network_strangers % 1|number} new customers or devices on this network within an hour"

        """

    private static let previousDetailRules = """
          # Known fraud spreads along what few customers share. A parcel locker has too many for that.
          - id: fraud_on_card
            when: card_frauds >= 1 and card_users <= 1 + 30 * card_frauds and kind in [payment, payout, incoming]
            decision: review
            reason: "known frauds of other customers with this card: {card_frauds|number}"
          - id: fraud_on_email
            when: email_frauds >= 1 and email_users <= 1 + 30 * email_frauds and kind in [payment, payout]
            decision: review
            reason: "known frauds of other customers with this e-mail address: {email_frauds|number}"
          - id: fraud_on_address
            when: address_frauds >= 1 and address_users <= 1 + 8 * address_frauds and kind == payment
            decision: review
            reason: "known frauds of other customers with this delivery address: {address_frauds|number}"
          - id: fraud_on_payee
            when: payee_frauds >= 1 and payee_users <= 1 + 8 * payee_frauds and kind == payout
            decision: review
            reason: "known frauds among the payouts to this payee: {payee_frauds|number}"


        """
}
