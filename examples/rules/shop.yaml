# Starting rules for an online shop with one merchant. The numbers are not fitted to any data: backtest them on yours.

# The importer gives providers' columns these names. A rule does not fire if a field that it needs is absent.
fields:
  email: email
  card: id  # The provider's fingerprint, never the number.
  card_country: country
  billing_country: country
  shipping_country: country

lists:
  trusted_users: user
  blocked_users: user
  blocked_devices: device
  blocked_countries: country
  throwaway_domains: domain

counters:
  cards_on_device: {by: device, distinct: fields.card, where: kind == payment, within: 1h}
  declines_on_device: {by: device, where: kind == payment and outcome == declined, within: 1h}
  tries_on_ip: {by: ip, where: kind == payment and course != stopped, within: 1h}
  declined_cards_on_ip: {by: ip, distinct: fields.card, where: kind == payment and outcome == declined, within: 1h}
  cards_of_email: {by: fields.email, distinct: fields.card, where: kind == payment, within: 7d}
  frauds_of_card: {by: fields.card, where: label == fraud, within: 90d}

rules:
  # Card testing.
  - id: many_cards_on_device
    description: Gift cards, or a family. Only a decline makes it a block.
    when: kind == payment and counters.cards_on_device >= 5
    decision: review
    reason: "{counters.cards_on_device} different cards on this device within an hour"

  - id: declined_cards_on_device
    when: kind == payment and counters.cards_on_device >= 5 and counters.declines_on_device >= 1
    decision: block
    reason: "{counters.cards_on_device} different cards on this device within an hour, not all of them accepted"

  - id: declined_cards_on_ip
    description: Catches a tester who drops cookies. The share spares a busy address that many customers use.
    when: >-
      kind == payment and counters.declined_cards_on_ip >= 8
      and counters.declined_cards_on_ip >= 0.5 * counters.tries_on_ip
    decision: block
    reason: "{counters.declined_cards_on_ip} different cards from this IP address were declined within an hour"

  # Stolen cards.
  - id: card_had_fraud
    description: A victim may keep the card. Dismissing the alert lets that customer through for a week.
    when: kind == payment and counters.frauds_of_card > 0
    decision: block
    reason: this card was used for fraud within 90 days

  - id: many_cards_of_email
    when: kind == payment and counters.cards_of_email >= 4
    decision: review
    reason: "{counters.cards_of_email} different cards with this e-mail address within a week"

  - id: large_first_order
    when: kind == payment and amount > 500 EUR and fallback(user_payments, 0) == 0
    decision: review
    reason: "{amount} from a guest or a new customer"

  - id: ships_abroad
    when: >-
      kind == payment and amount > 200 EUR and fallback(user_payments, 0) < 3
      and fields.shipping_country != fields.card_country and fields.shipping_country != fields.billing_country
    decision: review
    reason: "{amount} of goods go to a country that is neither the card's nor that of the billing address"

  - id: throwaway_email
    when: kind == payment and amount > 100 EUR and fields.email in list throwaway_domains
    decision: review
    reason: "{amount} with a throw-away e-mail address"

  # The standard rules, without those that compare merchants.
  - id: trusted_user
    when: user in list trusted_users
    decision: approve
    priority: 100
    reason: the customer is on the list of trusted customers

  - id: blocked_user
    when: user in list blocked_users
    decision: block
    priority: 200
    points: 1
    reason: the customer is on the list of blocked customers

  - id: blocked_device
    when: device in list blocked_devices
    decision: block
    priority: 200
    points: 1
    reason: the device is on the list of blocked devices

  - id: blocked_country
    when: country in list blocked_countries
    decision: block
    priority: 200
    points: 1
    reason: "{country} is on the list of blocked countries"

  - id: amount_over_limit
    when: amount > 10_000 EUR and kind in [payment, payout]
    points: 0.5
    reason: "{amount} is over the limit of {10_000 EUR}"

  - id: amount_over_mean
    when: ratio_to_mean >= 10 and user_payments >= 5 and kind == payment
    points: 0.4
    reason: "{amount} is {ratio_to_mean|times} this customer's usual amount"

  - id: repeated_high_amounts
    description: A stolen card that is used again and again.
    when: ratio_to_mean >= 3 and high_count_7d - retries >= 3 and kind == payment
    points: 0.4
    reason: "{high_count_7d|number} unusually high payments within 7 days before this one"

  - id: count_in_hour
    when: count_1h - retries > 12 and kind == payment
    points: 0.4
    reason: "{count_1h|number} payments within 1 hour, more than 12"

  - id: sum_in_hour
    when: sum_1h - retries * fallback(feature.amount, 0) > 20_000 and count_1h - retries > 1 and kind == payment
    points: 0.4
    reason: "payments worth about {sum_1h|number} euros within 1 hour, more than 20,000"

  - id: test_then_burst
    description: Small payments that try out a card, then a large one.
    when: small_count_1h >= 3 and ratio_to_mean >= 2 and kind == payment
    points: 0.6
    reason: "{amount} after {small_count_1h|number} very small payments within 1 hour"

  - id: impossible_travel
    when: country_changed and hours_since_other_country <= 2 and kind in [payment, payout]
    points: 0.4
    reason: "a payment from {country}, {hours_since_other_country * 3600|duration} after one from another country"

  - id: currency_change
    when: currency_changed and gap_seconds <= 2h and kind == payment
    points: 0.3
    reason: "{currency} is another currency than {gap_seconds|duration} ago"

  - id: new_device_high_amount
    when: device_is_new and ratio_to_mean >= 3 and user_payments >= 5 and kind == payment
    points: 0.4
    reason: "{amount}, {ratio_to_mean|times} this customer's usual amount, from a device that is new to the customer"

  - id: user_had_fraud
    description: The victim of a takeover is spared. A verdict of legitimate ends it.
    when: user_own_frauds >= 1 and kind == payment
    decision: review
    reason: "known frauds of this customer: {user_own_frauds|number}"

  - id: refund_beyond_paid
    description: What a guest has paid may be unknown.
    when: >-
      kind == refund
      and (refund_excess > min(0.1 * feature.amount, 10) or not known(refund_excess) and amount > 10_000 EUR)
    decision: review
    reason: "a refund of {amount}, more than this customer is known to have paid and not got back"

  - id: card_test
    description: Strangers who pay tiny amounts, or are declined one after another. Blocked attempts lower the share of declines.
    when: >-
      user_payments == 0 and kind == payment
      and (amount_rank >= 0.9 and merchant_amount_z <= -2 and amount <= 10 EUR
      and (device_surge >= 9
      or (network_surge >= 9 and network_stranger_share >= 0.9 or ip_surge >= 20 and ip_stranger_share >= 0.9)
      and fallback(merchant_newcomer_authorised_share, 0) < 0.6)
      or device_decline_share >= 0.7 and (device_users >= 6 or device_strangers_of_day >= 13)
      or fallback(device_payments, 0) == 0 and network_decline_share * network_payments >= 9
      and (network_decline_share >= 0.75 and network_strangers_of_day >= 13
      or network_decline_share >= 0.3 and network_surge >= 12 and network_stranger_share >= 0.95
      and merchant_newcomer_decline_share >= 0.6))
    decision: block
    reason: "{amount}, one of many tiny or declined first payments from the same device or network"

  - id: card_test_on_merchant
    description: The same through proxies. A sale has few declines, and those of an outage don't count.
    when: >-
      merchant_newcomer_decline_share >= 0.5 and merchant_newcomer_surge >= 5 and merchant_newcomers >= 8
      and amount <= 10 EUR and user_payments == 0 and kind == payment
    decision: block
    reason: "{amount}, one of many small first payments at this merchant, most of them declined"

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
    description: The same from changing devices. Students on one campus pay ordinary amounts, or most of them are authorised.
    when: >-
      ((ip_surge >= 8 or network_surge >= 8)
      and amount_rank >= 0.97 and amount <= 5 EUR and merchant_amount_z <= -2
      and fallback(merchant_newcomer_authorised_share, 0) < 0.6
      or network_surge >= 4 and device_is_new
      or network_surge >= 3 and user_payments == 0
      and network_users >= 4
      and (amount_rank >= 0.95 and merchant_amount_z <= -1.5 and amount <= 10 EUR
      and fallback(merchant_newcomer_authorised_share, 0) < 0.6
      or network_decline_share >= 0.7))
      and network_stranger_share >= 0.8
      and (device_is_new or not known(device_is_new)) and kind == payment
    points: 0.9
    reason: "about {network_strangers - network_strangers % 1|number} new customers or devices on this network within an hour"

  - id: crowd_on_merchant
    description: >-
      Card testing through proxies, with any amounts. An alert closes when its payment is declined.
      Blocked attempts keep the share of declines just below a half.
    when: >-
      merchant_newcomer_decline_share >= 0.48 and merchant_newcomer_surge >= 4 and merchant_newcomers >= 8
      and kind == payment
    decision: review
    reason: "about {merchant_newcomers - merchant_newcomers % 1|number} first-time customers within an hour, most of them declined"

  - id: ring_on_device
    when: >-
      (device_frauds >= 1 and device_users >= 6 or device_frauds >= 2 and device_users >= 3)
      and device_fraud_share >= 0.03 and user_payments < 5 and kind == payment
    points: 0.9
    reason: "a young account on a device with at least {device_users|number} customers; known frauds there: {device_frauds|number}"

  - id: ring_on_ip
    description: A mobile carrier's IP address has frauds too, among far more payments.
    when: >-
      (ip_frauds >= 2 and ip_linked_frauds >= 2 and ip_frauds * 16 >= ip_payments
      or ip_linked_frauds >= 1 and ip_frauds * 6 >= ip_payments and ip_users >= 3 and ip_users <= 6)
      and user_payments < 4 and kind == payment
    points: 0.9
    reason: "a young account on an IP address with {ip_payments|number} earlier attempts; known frauds there: {ip_frauds|number}"

  - id: device_had_fraud
    when: >-
      device_fraud_share >= 0.25 and device_frauds * 5 >= device_payments
      and (device_is_new or user_payments == 0) and kind == payment
    points: 0.9
    reason: "the device is new to the customer; known frauds there: {device_frauds|number}"

  - id: new_device_and_country
    when: new_country_rank < 0.5 and new_device_rank < 1 and ratio_to_mean >= 2.5 and user_payments >= 3 and kind == payment
    points: 0.75
    reason: "{amount} from a device and a country that are both new to the customer"

  - id: crowd_on_detail
    description: A ring before its first label. A family has fewer accounts, and one verdict clears an office.
    when: (card_surge >= 5.5 or email_surge >= 4.5 or address_surge >= 7.5) and kind == payment
    decision: review
    reason: many new customers with this card, e-mail address or delivery address within about a day

  - id: card_collector
    when: user_cards_7d >= 5 and (fallback(user_age_days, 0) < 30 or device_age_hours < 168) and kind == payment
    decision: review
    reason: "{user_cards_7d|number} different cards of this customer within 7 days"

  - id: fraud_on_email
    when: email_fraud_share >= 0.033 and kind in [payment, payout]
    decision: review
    reason: "known frauds of other customers with this e-mail address: {email_frauds|number}"

  - id: fraud_on_address
    when: address_fraud_share >= 0.125 and kind == payment
    decision: review
    reason: "known frauds of other customers with this delivery address: {address_frauds|number}"
