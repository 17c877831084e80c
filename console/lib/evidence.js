// @ts-check
// The other payments of a payment's customer, card, device and so on. What its reasons speak of comes first and is open.

/**
 * @typedef {object} Subject Something that payments share.
 * @property {string} title
 * @property {string} value
 * @property {Record<string, string>} search The conditions that find its payments.
 * @property {string} page
 * @property {boolean} [isScan] No index serves the search, so it runs only when somebody looks.
 */

import { get, path } from './api.js'
import { history, record } from './context.js'
import { count, h, loaded, shortID, time } from './dom.js'
import {
  detailOf,
  isFraud,
  isSuspicious,
  merchantName,
  networkOf,
  nounFor,
  paymentTable,
  personName,
  showsMerchant,
  summary,
} from './payments.js'
import { sortedReasons } from './reasons.js'

const scanMilliseconds = 3000

/** By subject: the words by which a reason's text or a rule's id names it. */
const words = {
  card: 'card',
  email: 'e-?mail(?: address)?',
  address: '(?:delivery |shipping )?address',
  device: 'device',
  ip: 'ip(?: address)?',
  network: 'network',
  merchant: 'merchant|payee',
  customer: 'customer|account|user',
}
const anyWord = Object.entries(words)
  .map(([key, pattern]) => `(?<${key}>${pattern})`)
  .join('|')

/**
 * @param {Payment} payment
 * @returns {Map<string, Subject>}
 */
function subjectsOf(payment) {
  const { user_id, device_id, ip, merchant_id, merchant } = payment
  /** @type {Map<string, Subject>} */
  const subjects = new Map()
  /** @type {(key: string, title: string, value: string, search: Record<string, string>, page?: string) => void} */
  const add = (key, title, value, search, page) => {
    subjects.set(key, { title, value, search, page: page ?? `payments?${new URLSearchParams(search)}`, isScan: !page })
  }
  if (user_id) add('customer', 'Customer', personName(payment), { user_id }, path`customers/${user_id}`)
  for (const [key, title] of Object.entries({ email: 'E-mail address', card: 'Card', address: 'Delivery address' })) {
    const detail = detailOf(payment, key)
    if (detail?.value) add(key, title, detail.value, { field: `${detail.field}:${detail.value}` })
  }
  if (device_id) add('device', 'Device', device_id, { device_id }, path`devices/${device_id}`)
  if (ip) add('ip', 'IP address', ip, { ip }, path`addresses/${ip}`)
  const network = networkOf(ip)
  if (network) add('network', 'Network', network, { network })
  if (!showsMerchant(payment)) return subjects
  if (merchant_id) add('merchant', 'Merchant', merchantName(payment), { merchant_id }, path`merchants/${merchant_id}`)
  else if (merchant) add('merchant', 'Merchant', merchant, { merchant }, path`merchant-names/${merchant}`)
  return subjects
}

/**
 * Reasons are free text, so this goes by their words. "Five cards on this device" is about the device.
 *
 * @param {Reason} reason
 * @param {Map<string, Subject>} subjects
 */
function subjectOf({ code, text }, subjects) {
  const id = code.replaceAll('_', ' ')
  const places = [
    [text, 'this '],
    [id, '(?:on|of) '],
    [id, ''],
    [text, ''],
  ]
  const named = places.flatMap(([place, before]) =>
    [...place.matchAll(new RegExp(`\\b${before}(?:${anyWord})\\b`, 'gi'))].map(({ groups = {} }) =>
      Object.keys(groups).find(key => groups[key]),
    ),
  )
  // A guest's history is that of the e-mail address, the card or the device.
  const [own] = [...subjects.keys()].filter(key => key !== 'merchant')
  return named.map(key => (key === 'customer' ? own : key)).find(key => key && subjects.has(key)) ?? own
}

/**
 * @param {Subject} subject
 * @param {Payment} payment
 * @param {AbortSignal} signal
 */
async function othersWith({ search }, payment, signal) {
  const end = Date.now() + scanMilliseconds
  /** @type {Payment[]} */
  const found = []
  /** @type {{ transactions: Payment[], next_cursor?: string, scanned?: { reached?: string } }} */
  let page = { transactions: [] }
  do {
    page = await get('/transactions', { ...search, limit: 100 - found.length, cursor: page.next_cursor }, signal)
    found.push(...page.transactions)
  } while (page.next_cursor && found.length < 100 && Date.now() < end)
  const others = found.filter(other => other.transaction_id !== payment.transaction_id)
  return { others, isWhole: !page.next_cursor, reached: page.scanned?.reached }
}

/**
 * @param {string} key
 * @param {Subject} subject
 * @param {Payment} payment
 * @param {AbortSignal} signal
 */
function section(key, subject, payment, signal) {
  const { title, value, search, page, isScan } = subject
  const figures = h('span', { class: 'quiet' })
  const element = h('details', { class: 'fold' }, h('summary', null, `${title} `, shortID(value), ' ', figures))
  const fraudLink = h('a', { hidden: true }, 'Open the fraud')

  /** @param {Awaited<ReturnType<typeof othersWith>>} found */
  function render({ others, isWhole, reached }) {
    const fraud = others.find(isFraud)
    const all = `${isWhole ? '' : 'at least '}${count(others.length, `other ${nounFor(others)}`)}`
    figures.textContent = others.length
      ? `${all}: ${summary(others, key === 'customer')}`
      : isWhole
        ? 'no other payments'
        : ''
    if (fraud && key !== 'merchant') {
      figures.classList.add('bad')
      Object.assign(fraudLink, { href: `#/payments/${fraud.transaction_id}`, hidden: false })
    }
    /** @param {Payment} other */
    const weight = other => Number(isFraud(other)) + Number(isSuspicious(other))
    const first = others.toSorted((a, b) => weight(b) - weight(a)).slice(0, 5)
    return [
      key === 'merchant' && record('merchants', search.merchant_id ?? search.merchant, signal),
      key === 'customer'
        ? history(payment, signal)
        : first.length > 0 && paymentTable(`${title}: other payments`, first, { without: [key], isBrief: true }),
      reached && h('p', { class: 'quiet' }, 'Searched back to ', time(reached), '.'),
      (!isScan || !isWhole || others.length > 0) && h('p', null, h('a', { href: `#/${page}` }, 'Show all')),
    ]
  }
  function load() {
    if (element.children.length === 1)
      element.append(loaded(signal, () => othersWith(subject, payment, signal), render))
  }
  if (isScan) element.addEventListener('toggle', load)
  else load()
  return { element, fraudLink }
}

/**
 * @param {Payment} payment
 * @param {AbortSignal} signal
 * @returns {{ element: HTMLElement, linkOf: (reason: Reason) => Content }}
 */
export function evidence(payment, signal) {
  const subjects = subjectsOf(payment)
  /** @type {Map<Reason, string>} */
  const named = new Map(sortedReasons(payment).strong.map(reason => [reason, subjectOf(reason, subjects)]))
  const weighty = new Set(named.size ? named.values() : [...subjects.keys()].slice(0, 1))
  const sections = new Map()
  for (const key of new Set([...weighty, ...subjects.keys()])) {
    const subject = subjects.get(key)
    // Strangers share a network, so it says nothing unless a reason names it.
    if (!subject || (key === 'network' && !weighty.has(key))) continue
    sections.set(key, { ...section(key, subject, payment, signal), title: subject.title })
    sections.get(key).element.open = weighty.has(key)
  }

  /** @param {Reason} reason */
  function linkOf(reason) {
    const found = sections.get(named.get(reason))
    if (!found) return null
    const onclick = () => {
      found.element.open = true
      found.element.firstChild.focus()
      found.element.scrollIntoView({ block: 'nearest' })
    }
    const title = `Evidence: ${found.title.replace(/^[A-Z](?!P)/, (/** @type {string} */ first) => first.toLowerCase())}`
    const namesFraud = /fraud/i.test(reason.text) && !found.fraudLink.parentNode
    return [namesFraud && found.fraudLink, h('button', { type: 'button', class: 'plain', onclick }, title)]
  }
  const parts = [...sections.values()].map(({ element }) => element)
  return { element: h('section', { 'aria-label': 'Evidence' }, parts), linkOf }
}
