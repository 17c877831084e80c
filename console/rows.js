// What a row of the queue says of an alert or a case.

import { alertsIn, sums, ties, tiesOf } from './cases.js'
import { age, amount, count, h, name, number } from './dom.js'
import { customerName, customerOf, hasMoney, isPayment, kindOf, merchantName, score } from './payments.js'
import { strongest } from './reasons.js'
import { isDecided, isMine } from './reviews.js'

export function cells(item) {
  const { transaction: payment, summary } = item
  const cell = (kind, content, title) => h('span', { class: kind, title }, content)
  const who = name(customerName(customerOf(payment)))
  const nouns = [...new Set(tiesOf(item).map(({ kind }) => ties[kind].noun))].join(', ')
  const since = summary?.last_at ?? item.created_at
  return [
    cell('tick', null, 'Select (x)'),
    cell('score', score(payment), 'Score: how suspicious the payment is, from 0 to 1'),
    cell(
      'who',
      summary
        ? [
            cell('tag', alertsIn([item])),
            ' ',
            summary.customer_count > 1 ? count(summary.customer_count, 'customer') : who,
          ]
        : [!isPayment(payment) && `${kindOf(payment)} of `, who],
    ),
    summary
      ? cell('amount', [sums(summary.amounts.slice(0, 1)), summary.amounts[1] && ' + …'], sums(summary.amounts))
      : cell('amount', hasMoney(payment) && amount(payment)),
    cell('age', age(since), since),
    cell(
      'reason',
      summary
        ? [
            nouns && `Same ${nouns}. `,
            summary.blocked_count > 0 && h('b', null, `${number(summary.blocked_count)} blocked`),
          ]
        : [payment.decision === 'block' && h('b', null, 'Blocked: '), strongest(payment)],
      strongest(payment),
    ),
    cell('where', name(merchantName(payment))),
    cell('assignee', isDecided(item) ? item.state : isMine(item) ? 'you' : item.assignee && name(item.assignee)),
  ]
}
