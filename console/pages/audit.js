// Who has read or changed what.

import { get } from '../lib/api.js'
import { h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { button, choice, field, form, go, hint } from '../lib/forms.js'

const kinds = { '': 'all', change: 'changes', read: 'reads', login: 'logins', refusal: 'refusals', gap: 'gaps' }
const texts = { subject: 'Person', user_id: 'Customer', device_id: 'Device', ip: "Customer's IP address" }
const times = { from: 'From (UTC)', to: 'Before (UTC)' }

const row = ({ status, ...record }) => [
  time(record.time),
  name(record.subject ?? '–'),
  `${record.kind}${record.count > 1 ? ` × ${number(record.count)}` : ''}`,
  record.action,
  name(record.detail ?? ''),
  status >= 400 ? h('b', { class: 'bad' }, status) : status,
  record.client,
]

export function audit(signal, query) {
  const fields = (titles, type) => Object.keys(titles).map(key => field(titles[key], key, { type, value: query[key] }))
  const utc = value => value && `${value}:00Z`
  const load = () => get('/audit', { ...query, from: utc(query.from), to: utc(query.to), limit: 50 }, signal)
  const content = ({ records, next_cursor: cursor }) => [
    records.length
      ? table('Audit log', ['Time', 'Person', 'Kind', 'Request', 'Detail', 'Status', 'From'], records.map(row))
      : hint(cursor ? 'Nothing in this part of the log. Older records may match.' : 'No record matches.'),
    cursor && button('Older records', () => go({ ...query, cursor })),
  ]
  return sheet(
    'Audit log',
    form('Filter', go, choice('Kind', 'kind', kinds, query.kind), fields(texts), fields(times, 'datetime-local')),
    loaded(signal, load, content),
  )
}
