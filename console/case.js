// What a case consists of: its figures, what links it, and its payments.

import { blockButton } from './block.js'
import { sums, ties, tiesOf, wholeCase } from './cases.js'
import { count, facts, h, name, number, replace, time } from './dom.js'
import { link, paymentTable } from './payments.js'
import { strongest } from './reasons.js'
import { changes } from './reviews.js'

/** How many rows each table has at first, and with each "Show more". */
const lengths = [5, 100, 1000]

function figures(item) {
  const { summary } = item
  const tie = ({ kind, value, alerts }) =>
    h(
      'li',
      null,
      `${number(alerts)} of ${number(summary.alert_count)} have the ${ties[kind].noun} `,
      ties[kind].page ? link(ties[kind].page, value) : name(value),
      ' ',
      blockButton(ties[kind].block, value),
    )
  const more = summary.link_count - summary.links.length
  return [
    facts(
      ['Customers', number(summary.customer_count)],
      ['Blocked', `${number(summary.blocked_count)} of ${number(summary.alert_count)}`],
      ['Expected loss', `about ${number(Math.round(summary.expected_loss_eur))} EUR`],
      ['First', time(summary.first_at)],
      ['Last', time(summary.last_at)],
      ['Strongest reason', strongest(item.transaction)],
    ),
    h('h3', null, 'What links the alerts'),
    h(
      'ul',
      { class: 'entries' },
      summary.link_count ? tiesOf(item).map(tie) : h('li', null, 'Other alerts, which are in another case now'),
      more > 0 && h('li', null, `and ${count(more, 'other link')}`),
    ),
  ]
}

/** It follows the case as that grows or is reviewed. */
export function contents(item, signal) {
  const top = h('div')
  const tables = h('div', null, h('p', { class: 'loading' }, 'Loading …'))
  let length = lengths[0]
  let turn = 0
  const showMore = () => {
    length = lengths.find(other => other > length) ?? length
    load()
  }
  const part = (id, title, list, all) =>
    h(
      'div',
      { hidden: !all },
      h('h3', null, title),
      paymentTable(title, list),
      all > list.length &&
        h(
          'p',
          { class: 'quiet' },
          `The first ${number(list.length)} of ${number(all)}. `,
          length < lengths.at(-1) &&
            h('button', { id, type: 'button', class: 'plain', onclick: showMore }, 'Show more'),
        ),
    )
  async function load() {
    const own = ++turn
    replace(top, ...figures(item))
    try {
      const { alerts, alert_count, payments, payment_amounts, scope } = await wholeCase(item.id, length, signal)
      if (own !== turn) return
      const approved = [`${count(scope.payments.length, 'approved payment')} in this case`, sums(payment_amounts)]
      const raised = alerts.map(alert => alert.transaction)
      replace(
        tables,
        part('more-approved', approved.filter(Boolean).join(', '), payments, scope.payments.length),
        part('more-alerts', 'Alerts', raised, alert_count),
      )
    } catch (problem) {
      if (own === turn) replace(tables, h('p', { class: 'problem' }, problem.message))
    }
  }
  changes.addEventListener('change', ({ detail }) => detail === item && !item.isWaiting && load(), { signal })
  load()
  return [top, tables]
}
