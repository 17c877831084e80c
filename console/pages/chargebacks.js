// A file of labels. A node reads it, and nothing is stored until somebody has seen what it says.

import { call, once } from '../lib/api.js'
import { count, facts, h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { button, choice, download, field, form, hint } from '../lib/forms.js'
import { change } from '../lib/messages.js'

/** In the order of the table. */
const states = {
  invalid: 'Invalid',
  unknown_transaction: 'No such payment',
  outdated: 'A later label counts',
  changed: 'Label changed',
  accepted: 'Labelled',
  unchanged: 'Labelled before',
  ready: 'Ready',
}
const shown = 100

export function chargebacks(signal) {
  const box = h('div')
  const read = ({ file: body, ...query }) => {
    if (body.size > 8 << 20)
      return box.replaceChildren(h('p', { class: 'problem' }, 'The file is over 8 MiB. Split it.'))
    const headers = { 'Content-Type': 'application/octet-stream' }
    const load = () => call('POST', '/labels/preview', { query, body, headers, signal })
    box.replaceChildren(loaded(signal, load, preview))
  }
  const choices = form(
    'Preview',
    read,
    field('File', 'file', { type: 'file', required: true }),
    choice('Rows without a label', 'label', { '': 'are errors', fraud: 'are frauds' }),
    field('Column that names the payment', 'column', { placeholder: 'automatic' }),
    choice('Dates', 'date_order', { '': 'automatic', 'day-first': 'day first', 'month-first': 'month first' }),
    field('Time zone', 'time_zone', { placeholder: 'UTC' }),
  )
  // A preview belongs to the choices that made it.
  choices.oninput = () => box.replaceChildren()
  const help = hint(
    "Your provider's disputes, or a table with a column transaction_id or reference: CSV, .xlsx, JSON or Parquet. ",
    'If it has no column label, say that its rows are frauds.',
  )
  return sheet('Chargebacks', help, choices, box)
}

function preview({ data: { notes, rows } }) {
  for (const row of rows) row.status = row.errors ? 'invalid' : row.transaction_id ? 'ready' : 'unknown_transaction'
  const ready = rows.filter(row => row.status === 'ready')
  const frauds = ready.filter(row => row.label === 'fraud').length
  const kinds = `${count(frauds, 'fraud')}, ${number(ready.length - frauds)} legitimate`
  const state = h('p', { role: 'status' }, `Nothing is stored yet. Ready: ${kinds}.`)
  const lines = results(rows)
  async function store({ target }) {
    target.disabled = true
    const body = ready.map(row => JSON.stringify(row, ['transaction_id', 'label', 'source', 'labelled_at'])).join('\n')
    const answer = await change('POST', '/labels', body, once({ 'Content-Type': 'application/x-ndjson' }))
    target.disabled = false
    if (!answer) return
    for (const { line, status, outdated, errors } of answer.results) {
      Object.assign(ready[line - 1], { status: outdated ? 'outdated' : status, errors })
    }
    target.remove()
    state.textContent = `${count(answer.accepted + answer.changed, 'new label')} stored.`
    lines.replaceWith(results(rows))
  }
  return [
    h('h3', null, 'How the file was read'),
    h('pre', { class: 'reading' }, notes.join('\n')),
    state,
    h(
      'p',
      { class: 'buttons' },
      ready.length > 0 && button(`Store ${count(ready.length, 'label')}`, store, 'main'),
      button('Save the results', () => download('labels.ndjson', rows)),
    ),
    lines,
  ]
}

const cells = ({ line, transaction_id: id, reference, label, labelled_at, status, errors = [] }) => [
  line,
  [states[status], errors.map(({ field = '', detail }) => [`: ${field} `, name(detail)])],
  id ? h('a', { href: `#/payments/${id}` }, name(reference ?? id)) : name(reference ?? ''),
  label,
  labelled_at && time(labelled_at),
]

function results(rows) {
  const groups = Object.keys(states).map(key => [states[key], rows.filter(row => row.status === key)])
  const some = groups.flatMap(([, group]) => group.slice(0, shown))
  return h(
    'div',
    null,
    facts(...groups.map(([title, { length }]) => [title, length > 0 && number(length)])),
    rows.length > 0 && table('Lines', ['Line', 'Detail', 'Payment', 'Label', 'Time'], some.map(cells)),
    some.length < rows.length && hint(`The first ${shown} of each kind. The saved results have every line.`),
  )
}
