// Who has read or changed what.

import { get } from '../lib/api.js'
import { h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { button, choice, field, form, go, hint } from '../lib/forms.js'

// The console's own reads would fill the first page, so that has only changes.
const kinds = { change: 'changes', read: 'reads', login: 'logins', refusal: 'refusals', gap: 'gaps', all: 'all' }
const texts = { subject: 'Person', user_id: 'Customer', device_id: 'Device', ip: "Customer's IP address" }
const times = { from: 'From (UTC)', to: 'Before (UTC)' }

/** What a route concerns, by the first of its words that is listed. */
const topics = {
  erasure: 'an erasure',
  hold: 'a legal hold',
  export: 'an export',
  allowance: 'an allowance',
  label: 'a label',
  review: 'a verdict',
  reviews: 'verdicts',
  backtest: 'a backtest',
  budget: 'the alert budget',
  transactions: 'payments',
  users: "a customer's record",
  merchants: "a merchant's record",
  links: 'shared devices and IP addresses',
  audit: 'the audit log',
  pipeline: 'Kafka',
  cluster: 'the cluster',
  console: 'the console',
}

/** In words. The API has the route and the status. */
function deed({ kind, action = '', detail, status, count }) {
  const words = action.match(/(?<=\/)[a-z-]+/g) ?? []
  const topic = topics[Object.keys(topics).find(word => words.includes(word))] ?? words[0] ?? ''
  const title = { change: 'Change', read: 'Read', login: 'Login', refusal: 'Refused', gap: 'Records were lost' }[kind]
  return [
    h('span', { class: kind === 'refusal' || kind === 'gap' ? 'bad' : null }, title),
    topic && `: ${topic}`,
    count > 1 && ` × ${number(count)}`,
    status >= 400 && kind !== 'refusal' && [' ', h('span', { class: 'tag block' }, 'failed')],
    detail && h('div', { class: 'quiet' }, name(detail)),
  ]
}

const row = record => [time(record.time), name(record.subject ?? '–'), deed(record), record.client]

export function audit(signal, query) {
  const fields = (titles, type) => Object.keys(titles).map(key => field(titles[key], key, { type, value: query[key] }))
  const utc = value => value && `${value}:00Z`
  const { kind = 'change' } = query
  const filter = { ...query, kind: kind === 'all' ? undefined : kind, from: utc(query.from), to: utc(query.to) }
  const load = () => get('/audit', { ...filter, limit: 50 }, signal)
  const content = ({ records, next_cursor: cursor }) => [
    records.length
      ? table('Audit log', ['Time', 'Person', 'What', 'From'], records.map(row))
      : hint(cursor ? 'Nothing in this part of the log. Older records may match.' : 'No record matches.'),
    cursor && button('Older records', () => go({ ...query, cursor })),
  ]
  return sheet(
    'Audit log',
    form('Filter', go, choice('Kind', 'kind', kinds, kind), fields(texts), fields(times, 'datetime-local')),
    loaded(signal, load, content),
  )
}
