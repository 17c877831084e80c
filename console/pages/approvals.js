// Changes that wait for a second person, and what they change.

import { allowedPayment } from '../lib/allowance.js'
import { get, path } from '../lib/api.js'
import { differences } from '../lib/diff.js'
import { count, facts, h, loaded, name, sheet, table, time } from '../lib/dom.js'
import { button, columns, field, go, hint } from '../lib/forms.js'
import { ask, change } from '../lib/messages.js'
import { isPaymentID } from '../lib/payments.js'
import { session } from '../lib/session.js'
import { trialParagraphs } from '../lib/trial.js'

const limit = 200
/** A request to allow more customers shows only the ids of their payments. */
const mostDescribed = 50

export function approvals(signal, { request }) {
  const all = loaded(signal, () => get('/approvals', { limit }, signal), list, 60)
  if (!request) return sheet('Requests', all)
  const one = loaded(
    signal,
    () => get(path`/approvals/${request}`, {}, signal),
    found => details(found, signal),
  )
  return columns(sheet(`Request ${request}`, one), sheet('Requests', all))
}

function list({ required, requests }) {
  const rows = requests.map(({ id, summary, state, requested_by, requested_at }) => [
    h('a', { href: `#/supervision/approvals?request=${id}` }, `${id}: `, name(summary)),
    state === 'pending' ? h('b', null, state) : state,
    name(requested_by),
    time(requested_at),
  ])
  const waiting = count(requests.filter(({ state }) => state === 'pending').length, 'request waits', 'requests wait')
  return [
    h('p', null, required ? `Four eyes are on: ${waiting}.` : 'Four eyes are off: changes take effect at once.'),
    rows.length > 0 && table('Requests', ['Description', 'State', 'By', 'Time'], rows),
    rows.length === limit && hint(`These are the newest ${limit}.`),
  ]
}

const entries = (title, values) =>
  values?.length > 0 &&
  h(
    'label',
    null,
    `${title} ${count(values.length, 'entry', 'entries')}`,
    h('textarea', { readonly: true, rows: Math.min(values.length, 12) }, values.join('\n')),
  )

function details({ id, summary, state, stale, details: what = {}, ...request }, signal) {
  const close = async action => {
    const reason = field('Reason (optional; name no customer)', 'reason', { maxlength: 512 })
    if (!(await ask(`${action} request ${id}?`, [name(summary), reason], [['yes', action]]))) return
    const body = { reason: reason.control.value || null }
    const made = await change('POST', `/approvals/${id}/${action.toLowerCase()}`, body)
    if (made && buttons.isConnected) go({ request: id })
  }
  const isOwn = request.requested_by === session.subject
  const actions = isOwn ? ['Withdraw'] : stale ? ['Reject'] : ['Approve', 'Reject']
  const buttons = h('p', { class: 'buttons' }, ...actions.map(action => button(action, () => close(action))))
  const text = value => (value ? name(value) : null)
  return [
    h('p', { class: 'lead' }, name(summary)),
    facts(
      ['State', state, request.closed_by && [' by ', name(request.closed_by)]],
      ['Asked by', name(request.requested_by), ', ', time(request.requested_at)],
      ['Expires', request.expires_at && time(request.expires_at)],
      ['Comment', text(what.comment ?? what.description)],
      ['Kind', what.kind],
      ['Reason', text(request.reason ?? what.reason)],
      ['Entries end', /^\d/.test(what.until) ? time(what.until) : what.until],
    ),
    request.trial?.drastic && h('p', { class: 'problem' }, 'This is a drastic change.'),
    request.trial && trialParagraphs(request.trial),
    request.trial_failure &&
      h('p', { class: 'problem' }, 'The change could not be tried on the latest payments: ', request.trial_failure),
    what.rules && (differences(what.active_rules ?? '', what.rules) ?? hint('The text is the same.')),
    /^allow /.test(summary) && what.entries?.length <= mostDescribed && what.entries.every(isPaymentID)
      ? what.entries.map(id => allowedPayment(id, signal))
      : entries('The list gets', what.entries),
    entries('The list loses', what.removed),
    stale && h('p', { class: 'problem' }, 'It can no longer be approved: ', stale),
    state === 'pending' && [isOwn && hint('Somebody else has to approve your request.'), buttons],
  ]
}
