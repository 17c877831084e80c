// A customer, merchant, device or address: its record, its payments and who shares it.

import { path } from './api.js'
import { timeline } from './chart.js'
import { guestNote, otherAlerts, record } from './context.js'
import { count, h, loaded, name, number, sheet, table } from './dom.js'
import { links } from './links.js'
import { listsWith } from './lists.js'
import { notify } from './messages.js'
import {
  customerLink,
  customersOf,
  decisions,
  isPaymentID,
  kinds,
  nounFor,
  payments,
  paymentTable,
  summary,
} from './payments.js'

export async function show(main, { page, id, query, signal }) {
  const isCustomer = page === 'customers'
  const isMerchant = page.startsWith('merchant')
  const isGuest = isCustomer && isPaymentID(id) && !(await payments(page, id, {}, signal)).transactions[0]?.user_id
  // A guest is on no list.
  const { title, list } = isGuest ? { title: 'Guest' } : kinds[page]
  const decision = Object.hasOwn(decisions, query.get('decision')) ? query.get('decision') : ''
  const tab = ([key, text]) =>
    h('a', { href: path`#/${page}/${id}?decision=${key}`, 'aria-current': key === decision ? 'page' : null }, text)
  document.title = `${title} ${id} · Redoubt`
  const customers = h('div')
  const listsWithName = h('div')
  const heading = h('h1', null, `${title} `, name(id))
  main.append(
    h(
      'article',
      { id: 'profile', 'data-id': id },
      heading,
      h(
        'div',
        { class: 'columns' },
        h(
          'div',
          null,
          (isCustomer || isMerchant) &&
            sheet(
              'Record',
              isGuest ? guestNote() : record(isCustomer ? 'users' : 'merchants', id, signal),
              isCustomer && otherAlerts(id, signal),
            ),
          sheet(
            'Payments',
            h('nav', { class: 'tabs', 'aria-label': 'Decision' }, [['', 'all'], ...Object.entries(decisions)].map(tab)),
            loaded(signal, () => payments(page, id, { decision }, signal), paymentsOf),
          ),
        ),
        h(
          'div',
          null,
          isMerchant ? customers : sheet('Who else', links(page, id, signal)),
          list && sheet('Lists', listsWith(list, id, signal)),
          listsWithName,
        ),
      ),
    ),
  )

  function paymentsOf({ transactions, next_cursor }) {
    if (!transactions.length) return h('p', null, 'No payments.')
    const box = h('div')
    const show = () => {
      if (isMerchant) customers.replaceChildren(customersIn(transactions))
      const merchant = transactions.find(payment => payment.merchant)?.merchant
      if (page === 'merchants' && merchant) {
        heading.replaceChildren(`${title} `, name(merchant), ' ', h('small', null, name(id)))
        if (!listsWithName.hasChildNodes()) {
          listsWithName.append(sheet('Lists with its name', listsWith(list, merchant, signal)))
        }
      }
      box.replaceChildren(
        h(
          'p',
          null,
          next_cursor ? 'The newest ' : '',
          count(transactions.length, nounFor(transactions)),
          `: ${summary(transactions, isCustomer)}.`,
        ),
        isCustomer ? timeline(transactions) : '',
        paymentTable('Payments', transactions, {
          without: isCustomer ? 'customer' : isMerchant ? 'merchant' : undefined,
        }),
        next_cursor ? more : '',
      )
    }
    const more = h(
      'button',
      {
        type: 'button',
        onclick: async () => {
          more.disabled = true
          try {
            const next = await payments(page, id, { decision, cursor: next_cursor }, signal)
            transactions.push(...next.transactions)
            next_cursor = next.next_cursor
            show()
          } catch (problem) {
            if (!signal.aborted) notify(problem.message, { isError: true })
          }
          more.disabled = false
        },
      },
      'Show more',
    )
    show()
    return box
  }
}

function customersIn(transactions) {
  const customers = customersOf(transactions)
  const rows = customers
    .slice(0, 20)
    .map(([id, all, suspicious]) => [
      customerLink(id),
      number(all),
      suspicious ? h('strong', { class: 'bad' }, number(suspicious)) : '0',
    ])
  return sheet(
    count(customers.length, 'customer'),
    table('Customers', ['Customer', 'Payments', 'Alerts and frauds'], rows),
    customers.length > rows.length &&
      h('p', { class: 'quiet' }, `The first ${number(rows.length)}, those with alerts and frauds on top.`),
  )
}
