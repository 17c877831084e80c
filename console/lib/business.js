// @ts-check
// What the newest payments show of the business: whether it has any, whether it has one merchant, and its own fields.

import { get } from './api.js'
import { h, sheet } from './dom.js'
import { may } from './session.js'

/** @type {Payment[] | undefined} */
let newest

/** @param {Payment} payment */
const merchantKey = payment => payment.merchant_id || payment.merchant

/** Reads them once, or again while there are none. A failure only leaves these questions open. */
export async function surveyBusiness() {
  if (newest?.length) return
  const page = await get('/transactions', { limit: may('analyst') ? 50 : 1 }).catch(() => null)
  newest = page?.transactions
}

export const hasNoPayments = () => newest?.length === 0

/**
 * True for the shop of a business that has no other. A payee of a transfer is always worth naming.
 *
 * @param {Payment} payment
 */
export function isSoleMerchant(payment) {
  if (payment.channel === 'transfer' || payment.kind === 'payout') return false
  const known = new Set(newest?.filter(other => (other.kind ?? 'payment') === 'payment').map(merchantKey))
  return known.size === 1 && known.has(merchantKey(payment))
}

/** @returns {Record<string, FieldValue>} A recent value of each own field. */
export const ownFieldExamples = () => Object.assign({}, ...(newest ?? []).map(payment => payment.fields))

export function firstSteps() {
  /** @type {(title: string, text: string, command: string) => HTMLElement} */
  const step = (title, text, command) =>
    h('li', null, h('strong', null, title), ` ${text}`, h('pre', null, h('code', null, command)))
  return sheet(
    'No payment has come yet',
    h(
      'ol',
      { class: 'steps' },
      step('Import your history,', 'so that regular customers are no strangers.', 'redoubt import payments.csv'),
      step(
        'Only observe at first.',
        'Every answer then approves, and you see what would be stopped.',
        'redoubt observe on',
      ),
      step(
        'Connect your checkout.',
        'Give it a token, and let it ask before each charge.',
        `POST ${location.protocol === 'https:' ? location.origin : ''}/transactions`,
      ),
    ),
    h(
      'p',
      null,
      'On a cluster for trials, this makes up payments: ',
      h('code', null, 'redoubt simulate --days 7 --cluster'),
    ),
  )
}
