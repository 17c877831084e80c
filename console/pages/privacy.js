// A customer's data: export, legal hold and erasure.

import { get, path } from '../lib/api.js'
import { count, facts, h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { button, columns, download, field, form, go, hint } from '../lib/forms.js'
import { ask, change, notify } from '../lib/messages.js'
import { customerName, customerOf, personName } from '../lib/payments.js'

/** Each has up to 500 payments, and the browser holds them all. */
const mostPages = 200
const warn = text => notify(text, { isError: true })
const unknown = 'No payment has this customer id. Check its spelling and case.'
const emailFields = ['email', 'customer_email']

export function privacy(signal, { customer, receipt }) {
  const found = customer && loaded(signal, () => lookUp(customer, signal), matches)
  const content = ({ holds }) => {
    const rows = holds.map(({ user_id, reason, placed_by, placed_at }) => [
      h('a', { href: path`#/supervision/privacy?customer=${user_id}` }, name(user_id)),
      name(reason),
      name(placed_by),
      time(placed_at),
    ])
    const isHeld = holds.some(hold => hold.user_id === customer)
    return [
      customer && [found, actions(customer, isHeld, signal)],
      holds.length ? h('h3', null, count(holds.length, 'legal hold')) : hint('No customer is under a legal hold.'),
      rows.length > 0 && table('Legal holds', ['Customer', 'Reason', 'By', 'Since'], rows),
    ]
  }
  return columns(
    sheet(
      'Export, hold and erasure',
      form('Choose', go, field('Customer id or e-mail address', 'customer', { value: customer, required: true })),
      loaded(signal, () => get('/holds', {}, signal), content, 600),
    ),
    sheet(
      'Receipt of an erasure',
      form('Show', go, field('Number', 'receipt', { type: 'number', min: 1, value: receipt, required: true })),
      receipt && loaded(signal, () => get(path`/erasures/${receipt}`, {}, signal), erasure, 3),
    ),
  )
}

/** Other pages call customers by their e-mail addresses, but an account's requests need its id. */
async function lookUp(text, signal) {
  const own = await get('/transactions', { user_id: text, limit: 1 }, signal)
  if (own.transactions.length) return { own: own.transactions[0] }
  if (!text.includes('@')) return await get('/transactions', { contains: text }, signal)
  const pages = await Promise.all(
    emailFields.map(field => get('/transactions', { field: `${field}:${text}` }, signal)),
  )
  const transactions = pages.flatMap(page => page.transactions)
  return {
    guests: transactions.filter(payment => !payment.user_id).length,
    transactions: transactions.filter(payment => payment.user_id),
    next_cursor: pages.find(page => page.next_cursor)?.next_cursor,
  }
}

function matches({ own, guests, transactions, next_cursor: hasMore }) {
  if (own) return personName(own) !== own.user_id && h('p', null, 'This is ', name(personName(own)), '.')
  // Each payment of a guest is a customer.
  const people = [...new Map(transactions.map(payment => [customerOf(payment), payment]))]
  const item = ([id, payment]) =>
    h(
      'li',
      null,
      h('a', { href: path`#/supervision/privacy?customer=${id}` }, name(customerName(id))),
      ', ',
      name(personName(payment)),
    )
  return [
    h(
      'p',
      { class: guests ? undefined : 'problem' },
      guests ? `Guests have made ${count(guests, 'payment')} with this address.` : unknown,
      people.length > 0 && ' These customers have the text in a payment:',
    ),
    h('ul', { class: 'entries' }, people.map(item)),
    hasMore && hint('There may be more: search under Payments.'),
  ]
}

function actions(id, isHeld, signal) {
  const place = path`/users/${id}`
  async function save() {
    const pages = []
    do {
      if (pages.length === mostPages) return warn('This export is too large for a browser. Use redoubt users export.')
      pages.push(await get(`${place}/export`, { cursor: pages.at(-1)?.next_cursor }, signal))
    } while (pages.at(-1).next_cursor)
    download(`customer-${id}.ndjson`, pages)
    notify(`Exported with ${count(pages.flatMap(page => page.transactions).length, 'payment')}.`)
  }
  async function hold() {
    const reason = field('Reason', 'reason', { required: true, maxlength: 256 })
    if (!(await ask(['Hold the data of ', name(id), '?'], reason, [['yes', 'Hold']]))) return
    const made = await change('PUT', `${place}/hold`, { reason: reason.control.value })
    if (made?.customer_known === false) warn(unknown)
  }
  async function release() {
    const text = h('p', null, 'Retention may then delete old payments at once.')
    if (await ask('End the hold?', text, [['yes', 'End it', 'danger']])) await change('DELETE', `${place}/hold`)
  }
  async function erase() {
    const oninput = ({ target }) => target.setCustomValidity(target.value === id ? '' : 'This is another id.')
    const content = [
      h('p', null, 'Payments, labels, alerts and the profile are deleted on every node. This cannot be undone.'),
      field("Type the customer's id to confirm", 'again', { required: true, oninput }),
    ]
    if (!(await ask(['Erase ', name(id), '?'], content, [['yes', 'Erase for good', 'danger']]))) return
    const made = await change('POST', `${place}/erasure`)
    if (made?.customer_known === false) warn(`Receipt ${made.number}: ${unknown}`)
    else if (made?.found?.payments_of_others) {
      warn(`Not erased: ${count(made.found.payments_of_others, 'payment')} of others with the same e-mail address.`)
    }
    if (made && made.customer_known !== false) location.replace(`#/supervision/privacy?receipt=${made.number}`)
  }
  return [
    h('h3', null, h('a', { href: path`#/customers/${id}` }, name(id))),
    h(
      'p',
      { class: 'buttons' },
      button('Export', () => save().catch(problem => signal.aborted || warn(problem.message))),
      isHeld ? button('End the hold', release) : [button('Place a hold', hold), button('Erase', erase, 'danger')],
    ),
    hint('A legal hold keeps the data from retention and erasure.'),
  ]
}

function erasure(receipt) {
  const open = receipt.waiting_for_nodes.map(node => `node ${node}`)
  if (receipt.waiting_for_backup) open.push('the backup')
  return [
    facts(
      ['Payments erased', number(receipt.payments)],
      ['Asked by', name(receipt.requested_by), ', ', time(receipt.requested_at)],
      ['State', receipt.complete ? 'complete' : `waits for ${open.join(', ')}`],
    ),
    h('h3', null, 'What stays'),
    h('ul', null, (receipt.remains ?? []).map(sentence => h('li', null, sentence))),
    hint('The receipt does not name the customer. Keep it with their request.'),
    h('button', { id: 'receipt', onclick: () => download(`erasure-${receipt.number}.json`, [receipt]) }, 'Save it'),
  ]
}
