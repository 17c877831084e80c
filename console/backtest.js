// Rules on the stored payments: which decisions would change.

import { call, get, path } from './api.js'
import { count, h, name, number, percent, table } from './dom.js'
import { decisions, described } from './payments.js'

/** Runs the rules, shows the progress in `box`, and then the result. One node runs it and knows it. */
export async function backtest(rules, box, signal) {
  try {
    const { data } = await call('POST', '/rules/backtest', { body: { rules }, signal })
    const place = path`/rules/backtest/${data.id}`
    const cancel = () => call('DELETE', place).catch(() => {})
    signal.addEventListener('abort', cancel)
    for (let run = data; ; run = await get(place, {}, signal)) {
      if (run.state !== 'running') {
        signal.removeEventListener('abort', cancel)
        box.replaceChildren(...(run.report ? report(run.report) : [`${run.state}. ${run.reason ?? ''}`]))
        return
      }
      box.replaceChildren(
        `${percent(run.progress)} of ${count(run.total, 'payment')} `,
        h('button', { type: 'button', onclick: cancel }, 'Cancel'),
      )
      await new Promise(resolve => setTimeout(resolve, 500))
    }
  } catch (problem) {
    if (!signal.aborted) box.replaceChildren(h('p', { class: 'problem' }, problem.message))
  }
}

const sum = counts => Object.values(counts ?? {}).reduce((all, value) => all + value, 0)

function report({ payments, changed, overlap, rules, examples }) {
  const all = Object.keys(decisions)
  const before = all.map(decision => sum(overlap[decision]))
  const after = all.map(decision => sum(all.map(stored => overlap[stored]?.[decision] ?? 0)))
  // Approved payments are far too many for the same scale.
  const most = Math.max(...before.slice(1), ...after.slice(1), 1)
  const bar = (value, i) => i > 0 && h('meter', { min: 0, max: most, value, 'aria-hidden': 'true' })
  return [
    h(
      'p',
      null,
      h('strong', null, `${number(changed)} of ${count(payments, 'payment')}`),
      ' would be decided otherwise.',
    ),
    table(
      'Decisions',
      ['Decision', 'Before', '', 'After', ''],
      all.map((decision, i) => [
        decisions[decision],
        number(before[i]),
        bar(before[i], i),
        h('b', null, number(after[i])),
        bar(after[i], i),
      ]),
    ),
    examples.length ? changes(examples) : '',
    h(
      'details',
      null,
      h('summary', null, 'Hits by rule'),
      table(
        'Hits',
        ['Rule', 'Mode', 'Hits'],
        rules.toSorted((a, b) => b.hits - a.hits).map(rule => [name(rule.id), rule.mode, number(rule.hits)]),
      ),
    ),
  ]
}

/** The payments that would be decided otherwise. */
function changes(examples) {
  const row = ({ transaction_id, stored, candidate, fired }) => {
    const link = h('a', { href: `#/payments/${transaction_id}` }, transaction_id)
    get(path`/transactions/${transaction_id}`)
      .then(payment => link.replaceChildren(...described(payment)))
      .catch(() => {})
    return [link, `${decisions[stored]} → ${decisions[candidate]}`, name(fired.join(', '))]
  }
  const box = h('div')
  const show = length =>
    box.replaceChildren(
      table('Changes', ['Payment', 'Change', 'Rules'], examples.slice(0, length).map(row)),
      examples.length > length
        ? h('button', { type: 'button', onclick: () => show(examples.length) }, `Show all ${number(examples.length)}`)
        : '',
    )
  show(10)
  return box
}
