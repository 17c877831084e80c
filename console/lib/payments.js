// Payments as tables, and links to what they have in common.

import { get } from './api.js'
import { isSoleMerchant } from './business.js'
import { amount, count, h, shortID, table, time } from './dom.js'

/** What has a page of its own: its title, the parameter that finds its payments, and the kind of lists it may be on. */
export const kinds = {
  customers: { title: 'Customer', field: 'user_id', list: 'user' },
  merchants: { title: 'Merchant', field: 'merchant_id', list: 'merchant' },
  // Payments without a merchant_id.
  'merchant-names': { title: 'Merchant', field: 'merchant', list: 'merchant' },
  devices: { title: 'Device', field: 'device_id', list: 'device' },
  addresses: { title: 'IP address', field: 'ip', list: 'ip' },
}

export const link = (kind, id, text = id) => h('a', { href: `#/${kind}/${encodeURIComponent(id)}` }, shortID(text))

/** The usual names of the own fields along which known fraud spreads. */
const detailNames = {
  card: ['card', 'card_fingerprint', 'card_id'],
  email: ['customer_email', 'email'],
  address: ['delivery_address', 'shipping_address'],
  // It only names the customer in the console.
  person: ['billing_name', 'full_name', 'customer_name'],
}

/** A number keeps the digits that it was sent with. */
export const fieldText = value => value.rawJSON ?? String(value)

/** The payment's card, e-mail address, delivery address or customer's name as { field, value }, if it has one. */
export function detailOf({ fields = {} }, kind) {
  const field = detailNames[kind].findLast(name => fields[name] !== undefined && typeof fields[name] !== 'boolean')
  return field && { field, value: fieldText(fields[field]) }
}

export const isDetail = field => Object.values(detailNames).flat().includes(field)

/** Leads to all payments with this value. */
export const fieldLink = ({ field, value }) =>
  h('a', { href: `#/payments?${new URLSearchParams({ field: `${field}:${value}` })}` }, shortID(value))

export const merchantName = payment => payment.merchant || payment.merchant_id || ''

/** False if it has none, or if all payments have this one. */
export const showsMerchant = payment => Boolean(merchantName(payment)) && !isSoleMerchant(payment)

/** Empty if there is none. */
export const merchantOf = payment =>
  payment.merchant_id
    ? link('merchants', payment.merchant_id, merchantName(payment))
    : payment.merchant && link('merchant-names', payment.merchant)

/** The /24 or /64 of an IP address, as the API spells it. */
export function networkOf(ip) {
  if (!ip) return undefined
  const shortest = text => new URL(`http://[${text}]`).hostname.slice(1, -1)
  const long = ip.includes(':') ? ip : `::ffff:${ip}`
  if (!URL.canParse(`http://[${long}]`)) return undefined
  const halves = shortest(long).split('::')
  const [front, back = []] = halves.map(half => half.split(':').filter(Boolean))
  const groups = [...front, ...Array(8 - front.length - back.length).fill('0'), ...back]
  if (groups.slice(0, 6).join(':') !== '0:0:0:0:0:ffff') return `${shortest(`${groups.slice(0, 4).join(':')}::`)}/64`
  const [high, low] = groups.slice(6).map(group => Number.parseInt(group, 16))
  return `${high >> 8}.${high & 255}.${low >> 8}.0/24`
}

export const isPaymentID = text => /^txn_[0-7][0-9a-hjkmnp-tv-z]{25}$/i.test(text)

/** Each guest is a customer with the id of its one payment. */
export const customerOf = payment => payment.user_id || payment.transaction_id
export const customerName = id => (isPaymentID(id) ? `guest ${id.slice(-6)}` : id)
export const customerLink = id => link('customers', id, customerName(id))

/** What people call the customer: the e-mail address, or else the name, or else the id. */
export const personName = payment =>
  detailOf(payment, 'email')?.value || detailOf(payment, 'person')?.value || customerName(customerOf(payment))

/** A guest's page has only one payment, so this leads to all with the guest's e-mail address. */
export function personLink(payment) {
  const email = !payment.user_id && detailOf(payment, 'email')
  return email?.value ? fieldLink(email) : link('customers', customerOf(payment), personName(payment))
}

/** Guests with the same e-mail address are one person. */
export const personKey = payment =>
  payment.user_id || detailOf(payment, 'email')?.value.toLowerCase() || customerOf(payment)

export const events = {
  payment: 'Payment',
  refund: 'Refund',
  incoming: 'Incoming',
  payout: 'Payout',
  login: 'Login',
  signup: 'Sign-up',
  account_change: 'Account change',
}
export const kindOf = ({ kind = 'payment' }) => events[kind] ?? kind
export const isPayment = ({ kind = 'payment' }) => kind === 'payment'
export const sendsMoney = payment => isPayment(payment) || payment.kind === 'payout'
/** The `merchant_id` of a transfer, which may be a customer's id. */
export const otherPartyOf = payment => (payment.channel === 'transfer' ? payment.merchant_id : undefined)
export const nounFor = list => (list.every(isPayment) ? 'payment' : 'event')
export const hasMoney = payment => payment.currency !== 'XXX' || Number(payment.amount) !== 0

/** "20.00 EUR", "Refund 20.00 EUR" or "Login". */
export function headline(payment) {
  if (!hasMoney(payment)) return kindOf(payment)
  return isPayment(payment) ? amount(payment) : `${kindOf(payment)} ${amount(payment)}`
}

export const described = payment => [headline(payment), ' of ', shortID(personName(payment))]

export const decisions = { approve: 'approved', challenge: 'challenged', review: 'review', block: 'blocked' }
export const decision = ({ decision, observed_decision: observed = decision }) =>
  h('span', { class: `tag ${observed}` }, observed !== decision && 'would be ', decisions[observed])

/** The application has let it through in spite of the block. */
export const ignoresBlock = ({ decision, outcome }) => decision === 'block' && outcome === 'authorised'

export const isAlert = payment => payment.alert ?? ['review', 'block'].includes(payment.decision)

const enginesReasons = ['no_model', 'no_rule_fired', 'no_exact_count', 'no_budget']
/** Other reasons come from the model, or from the engine itself. */
export const isRule = code => !/^model_|\./.test(code) && !enginesReasons.includes(code)

/** A rule may block or challenge a payment whatever its score is; the number would say the opposite. */
export const score = payment =>
  ['block', 'challenge'].includes(payment.observed_decision ?? payment.decision) &&
  payment.score < 0.5 &&
  isRule(payment.reasons[0]?.code ?? 'no_model')
    ? 'rule'
    : payment.score.toFixed(2)

export const labels = { fraud: 'fraud', legitimate: 'not fraud' }
export const label = ({ label }) => label && h('span', { class: `tag ${label.label}` }, labels[label.label])

export const isFraud = payment => payment.label?.label === 'fraud'

export const isSuspicious = payment => isFraud(payment) || (payment.label === undefined && isAlert(payment))

export const payments = (kind, id, more, signal) =>
  get('/transactions', { [kinds[kind].field]: id, limit: 100, ...more }, signal)

const amountCell = payment => [
  hasMoney(payment) && amount(payment),
  !isPayment(payment) && h('div', { class: 'quiet' }, kindOf(payment)),
  payment.outcome === 'declined' && h('div', { class: 'quiet' }, 'declined'),
  ignoresBlock(payment) && h('div', { class: 'quiet' }, 'charged'),
]

/** The sum of each currency, the most frequent first. A row may stand for many `payments`. */
export function money(list) {
  const sum = (rows, key) => rows.reduce((all, row) => all + Number(row[key] ?? 1), 0)
  return [...Map.groupBy(list.filter(hasMoney), row => row.currency)]
    .sort(([, a], [, b]) => sum(b, 'payments') - sum(a, 'payments'))
    .map(([currency, rows]) => {
      const decimals = rows[0].amount.split('.')[1]?.length
      return amount({ amount: sum(rows, 'amount').toFixed(decimals), currency }).replace(' ', '\u00a0')
    })
    .join(' + ')
}

const detailCell = kind => payment => {
  const detail = detailOf(payment, kind)
  return detail && fieldLink(detail)
}

const addressCell = ({ ip, fields }) =>
  ip && [
    link('addresses', ip),
    fields?.ip_country && h('div', { class: 'quiet' }, shortID(fieldText(fields.ip_country))),
  ]

/** Titles and cells. A phone shows the first five. */
const columns = Object.entries({
  Time: payment => h('a', { href: `#/payments/${payment.transaction_id}` }, time(payment.occurred_at)),
  Customer: personLink,
  Amount: amountCell,
  Decision: payment => [decision(payment), payment.label && ' ', label(payment)],
  Order: ({ reference, transaction_id }) => reference && link('payments', transaction_id, reference),
  Merchant: payment => showsMerchant(payment) && merchantOf(payment),
  Country: payment => payment.country,
  Card: detailCell('card'),
  Device: ({ device_id }) => device_id && link('devices', device_id),
  'IP address': addressCell,
})

/**
 * `without`: the titles, in small letters, of columns in which all have the same.
 * `isBrief`: for half a page, which has no room for countries, cards, devices and IP addresses.
 */
export function paymentTable(title, list, { without = [], current = '', isBrief = false } = {}) {
  const isWanted = ([title]) => ![without].flat().includes(title.toLowerCase())
  const shown = columns.slice(0, isBrief ? 6 : undefined).filter(isWanted)
  const box = table(
    title,
    shown.map(([title]) => title),
    list.map(payment => shown.map(([, cell]) => cell(payment))),
  )
  box.classList.add('payments')
  const place = list.findIndex(payment => payment.transaction_id === current)
  box.querySelector('tbody').rows[place]?.setAttribute('aria-current', 'true')
  return box
}

/** The customers of payments, the suspicious ones first: [one of the payments, payments, suspicious payments]. */
export function customersOf(list) {
  const customers = new Map()
  for (const payment of list) {
    const id = personKey(payment)
    const entry = customers.get(id) ?? [payment, 0, 0]
    entry[1] += 1
    entry[2] += isSuspicious(payment) ? 1 : 0
    customers.set(id, entry)
  }
  return [...customers.values()].sort((a, b) => b[2] - a[2] || b[1] - a[1])
}

const outcome = list => {
  const frauds = list.filter(isFraud).length
  const alerts = list.filter(isAlert).length
  return `${count(alerts, 'alert')}, ${count(frauds, 'known fraud')}`
}
/** `isOfOne`: they have the same customer. */
export const summary = (list, isOfOne) =>
  isOfOne ? outcome(list) : `${count(customersOf(list).length, 'customer')}, ${outcome(list)}`
