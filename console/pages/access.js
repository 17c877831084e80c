// Who has used the cluster, and whose tokens are revoked.

import { get, path } from '../lib/api.js'
import { count, h, loaded, name, sheet, table, time } from '../lib/dom.js'
import { field, hint } from '../lib/forms.js'
import { ask, change, notify } from '../lib/messages.js'
import { isOperator, session } from '../lib/session.js'

const refreshSeconds = 30

export function access(signal) {
  const content = answer => [sheet('Who has used the cluster', subjects(answer)), sheet('Revoked', revocations(answer))]
  return loaded(signal, () => get('/revocations', {}, signal), content, refreshSeconds)
}

/** Only operators get the button. */
const rowButton = (text, target, onclick) =>
  isOperator() && h('button', { type: 'button', 'aria-label': `${text} ${target}`, onclick }, text)

function subjects({ subjects: all = [], dropped_subjects: dropped }) {
  const rows = all.map(({ subject, roles, last_used_at, revoked }) => [
    name(subject),
    roles.join(', '),
    time(last_used_at),
    revoked ? 'revoked' : rowButton('Revoke', subject, () => revoke(subject, all)),
  ])
  return [
    table('Subjects', ['Subject', 'Role', 'Last use', 'Tokens'], rows),
    hint('A use at another node can take five minutes to show.', !isOperator() && ' An operator can revoke tokens.'),
    dropped > 0 && hint(`The list is full. It has lost ${count(dropped, 'older entry', 'older entries')}.`),
  ]
}

async function revoke(subject, all) {
  const postsPayments = all.some(use => use.subject === subject && use.roles.includes('ingest'))
  const reason = field('Reason (optional)', 'reason', { maxlength: 512 })
  const content = [
    h('p', null, 'All nodes refuse every token and login that this subject has got until now. Later ones work.'),
    postsPayments && h('p', { class: 'problem' }, 'Payments that come with these tokens get no decision any more.'),
    subject === session.subject && h('p', { class: 'problem' }, 'This is you. You will need a new token.'),
    reason,
  ]
  if (!(await ask(['Revoke the tokens of ', name(subject), '?'], content, [['yes', 'Revoke', 'danger']]))) return
  const made = await change('POST', '/revocations', { subject, reason: reason.control.value || null })
  if (made) notify(['The tokens of ', name(subject), ' are revoked.'])
}

function revocations({ revocations: all }) {
  if (!all.length) return hint('Nothing is revoked.')
  const rows = all.map(entry => [
    entry.subject && name(entry.subject),
    entry.token_id ? name(entry.token_id) : 'all before',
    time(entry.revoked_at),
    name(entry.revoked_by),
    entry.until && time(entry.until),
    entry.reason && name(entry.reason),
    rowButton('Lift', entry.token_id ?? entry.subject, () => lift(entry)),
  ])
  return table('Revocations', ['Subject', 'Token', 'Time', 'By', 'Until', 'Reason', 'Action'], rows)
}

async function lift({ token_id: id, subject }) {
  const text = h('p', null, 'The revoked tokens work again until they expire.')
  if (!(await ask(['Lift the revocation of ', name(id ?? subject), '?'], text, [['yes', 'Lift', 'danger']]))) return
  await change('DELETE', id ? path`/revocations/tokens/${id}` : path`/revocations/subjects/${subject}`)
}
