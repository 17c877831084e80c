// @ts-check
// Allowances: a customer gets through for some days, in spite of the reasons that an analyst has looked at.

/** @typedef {{ until?: string, kept: string[], approval?: number, refusal?: string }} Receipt */
/** @typedef {{ kept: string[], refusal?: string, needs_approval: boolean }} Preview */
/** @typedef {{ transaction_id: string, allowed_by: string, reason?: string, until: string }} Allowance */

import { get, once, path } from './api.js'
import { count, h, loaded, name, number, sheet, shortID, table, time } from './dom.js'
import { choice, field } from './forms.js'
import { ask, change, notify } from './messages.js'
import { customerOf, headline, isFraud, link, personName } from './payments.js'
import { sortedReasons } from './reasons.js'

/** @param {Payment} payment */
export const mayAllow = payment => (payment.observed_decision ?? payment.decision) !== 'approve' && !isFraud(payment)

/** @type {WeakMap<Payment, Promise<Preview>>} */
const previews = new WeakMap()

/**
 * What an allowance would do. `obstacle` says why the customer would not get through, and is empty if nothing does.
 *
 * @param {Payment} payment
 */
export async function outlook(payment) {
  if (!previews.has(payment)) previews.set(payment, get(path`/transactions/${payment.transaction_id}/allowance`))
  try {
    const { kept, refusal, needs_approval: waits } = await /** @type {Promise<Preview>} */ (previews.get(payment))
    if (refusal) return { obstacle: `Nobody can be allowed: the payment ${refusal}.`, isRefused: true }
    return {
      obstacle: kept.length ? `No allowance lifts ${kept.join(', ')}: the same attempt is stopped again.` : '',
      waits,
    }
  } catch (problem) {
    return { obstacle: `Whether an allowance would help is unknown: ${/** @type {Error} */ (problem).message}` }
  }
}

/** @param {Receipt} receipt */
export function receiptText({ until, kept, approval, refusal }) {
  if (approval) return `Not allowed yet: request ${approval} waits for a second person.`
  if (!until) return `The customer is not allowed: the payment ${refusal}.`
  const rest = kept.length > 0 && ` No allowance lifts ${kept.join(', ')}, which will stop the customer again.`
  return ['The customer is allowed until ', time(until), '.', rest]
}

/** @param {Payment} payment */
export async function askToAllow(payment) {
  const { obstacle, isRefused } = await outlook(payment)
  if (isRefused) return notify(obstacle, { isError: true })
  const periods = Object.fromEntries([1, 3, 7, 30, 90].map(days => [days, count(days, 'day')]))
  const days = choice('For', 'days', periods, '7')
  const reason = field('Reason (optional)', 'reason', { maxlength: 256 })
  const text =
    'The next orders pass in spite of these reasons. A new reason, such as another stolen card, still counts.'
  const title = ['Allow ', shortID(personName(payment)), '?']
  if (!(await ask(title, [h('p', { class: obstacle && 'bad' }, obstacle || text), reason, days], [['yes', 'Allow']])))
    return
  const body = { days: Number(days.control.value), reason: reason.control.value.trim() || undefined }
  const receipt = await change('POST', path`/transactions/${payment.transaction_id}/allowance`, body, once())
  if (receipt) notify(receiptText(receipt), { isError: receipt.kept.length > 0 })
}

/** @param {Allowance} allowance */
function endButton({ transaction_id: id }) {
  const onclick = async () => {
    if (await change('DELETE', path`/transactions/${id}/allowance`, undefined, once()))
      notify('The allowance has ended.')
  }
  return h('button', { type: 'button', class: 'plain', onclick }, 'End the allowance')
}

/**
 * Says until when the customer is allowed, if at all.
 *
 * @param {Payment} payment
 * @param {AbortSignal} signal
 */
export function allowanceState(payment, signal) {
  const box = h('p', { class: 'allowance' })
  async function load() {
    const query = { user_id: customerOf(payment), consistency: 'linearizable' }
    /** @type {Allowance | undefined} */
    const allowance = (await get('/allowances', query, signal)).allowances[0]
    box.replaceChildren()
    if (!allowance) return
    const tag = h('span', { class: 'tag approve' }, 'allowed until ', time(allowance.until))
    box.append(tag, ' by ', name(allowance.allowed_by), ' ', endButton(allowance))
  }
  const reload = () => load().catch(({ message }) => box.replaceChildren(`Its allowance can't be read: ${message}`))
  document.addEventListener('changed', reload, { signal })
  reload()
  return box
}

/**
 * An allowance and its request have only the id of a payment. This adds who paid, how much, and the reasons.
 *
 * @param {string} id
 * @param {AbortSignal} signal
 */
export function allowedPayment(id, signal) {
  const box = h('div', null, link('payments', id))
  /** @param {Payment} payment */
  const describe = payment => {
    /** @type {Reason[]} */
    const reasons = sortedReasons(payment).strong
    const why = h('div', { class: 'quiet' }, reasons.map(({ text }) => text).join('; '))
    box.replaceChildren(link('payments', id, personName(payment)), `, ${headline(payment)}`, why)
  }
  // Retention may have deleted it. The link then says so.
  get(path`/transactions/${id}`, {}, signal).then(describe, () => {})
  return box
}

/**
 * The allowances in force, for the page of the lists.
 *
 * @param {number} offset
 * @param {AbortSignal} signal
 */
export function allowancesPanel(offset, signal) {
  /** @param {Allowance} one */
  const row = one => [
    allowedPayment(one.transaction_id, signal),
    one.reason && name(one.reason),
    time(one.until),
    name(one.allowed_by),
    endButton(one),
  ]
  /** @param {{ allowances: Allowance[], total: number, next_offset?: number }} page */
  const render = ({ allowances, total, next_offset }) => [
    total > 0 && table('Allowances', ['Who', 'Reason', 'Until', 'By', ''], allowances.map(row)),
    h(
      'p',
      null,
      allowances.length < total && `${number(allowances.length)} of ${count(total, 'allowance')}. `,
      !total && 'Nobody is allowed.',
      next_offset && h('a', { href: `#/lists?allowances=${next_offset}` }, 'More allowances'),
    ),
  ]
  const load = () => get('/allowances', { offset, limit: 20 }, signal)
  return sheet('Allowed customers', loaded(signal, load, render, 60))
}
