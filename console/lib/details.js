// @ts-check
// All that a payment has beside its reasons, and the reviews of its alert.

import { facts, h, name, time } from './dom.js'
import { fieldLink, fieldText, isDetail, link, merchantOf, score } from './payments.js'
import { sortedReasons } from './reasons.js'

const countries = new Intl.DisplayNames('en', { type: 'region' })

/** @param {[string, FieldValue]} pair */
function ownField([field, value]) {
  const text = fieldText(value)
  return [field, text && typeof value !== 'boolean' && isDetail(field) ? fieldLink({ field, value: text }) : name(text)]
}

/**
 * One click selects all of it.
 *
 * @param {string} [text]
 */
const whole = text => (text ? h('bdi', { class: 'whole' }, text) : null)

/**
 * @param {Payment} payment
 * @returns {Content}
 */
export function details(payment) {
  /** @type {Reason[]} */
  const weak = sortedReasons(payment).weak
  const weakItems = weak.map(({ text }) => h('li', { class: 'sentence' }, text))
  return [
    facts(
      ['Score', score(payment) !== 'rule' && score(payment)],
      ['Outcome', payment.outcome, payment.outcome_code && [', code ', name(payment.outcome_code)]],
      ['Location', payment.location ? name(payment.location) : null],
      ['Country', payment.country && `${countries.of(payment.country)} (${payment.country})`],
      ['Channel', payment.channel?.replace('_', ' ')],
      ['Merchant', merchantOf(payment) || null],
      ['Device', payment.device_id && link('devices', payment.device_id)],
      ['IP address', payment.ip && link('addresses', payment.ip)],
    ),
    facts(
      ['Customer id', whole(payment.user_id)],
      ['Reference', whole(payment.reference)],
      ["Provider's reference", whole(payment.provider_reference)],
      ['Id', whole(payment.transaction_id)],
    ),
    payment.fields && [h('h3', null, 'Own fields'), facts(...Object.entries(payment.fields).map(ownField))],
    weak.length > 0 && [h('h3', null, 'What else the model noticed'), h('ul', { class: 'entries' }, weakItems)],
  ]
}

/** @param {Review} review */
function deed({ action, author, assignee }) {
  if (action !== 'assign') {
    return { confirm: 'confirmed the fraud', dismiss: 'found no fraud', close: 'closed it' }[action] ?? 'wrote'
  }
  if (assignee === author) return 'took it'
  return assignee ? ['assigned it to ', name(assignee)] : 'opened it again'
}

/** @param {Review[]} reviews */
export function reviewList(reviews) {
  /**
   * The verdict on a case begins by assigning it, also to the analyst who has it already.
   *
   * @type {(review: Review, before?: Review) => boolean}
   */
  const isRenewal = ({ action, assignee, note }, before) =>
    action === 'assign' && !note && before?.state === 'assigned' && before.assignee === assignee
  /** @param {Review} review */
  const item = review =>
    h(
      'li',
      null,
      [h('small', null, time(review.reviewed_at)), ' ', name(review.author), ' ', deed(review)],
      review.note && h('blockquote', { dir: 'auto' }, review.note),
    )
  const shown = reviews.filter((review, i) => !isRenewal(review, reviews[i - 1]))
  return h('ol', { class: 'entries', 'aria-label': 'Reviews' }, shown.toReversed().map(item))
}
