// A supervisor's pages.

import { access } from './access.js'
import { approvals } from './approvals.js'
import { audit } from './audit.js'
import { backups } from './backups.js'
import { budget } from './budget.js'
import { chargebacks } from './chargebacks.js'
import { h } from '../lib/dom.js'
import { privacy } from './privacy.js'
import { isSupervisor } from '../lib/session.js'

const parts = [
  ['budget', 'Budget and blocks', budget],
  ['approvals', 'Approvals', approvals],
  ['chargebacks', 'Chargebacks', chargebacks],
  ['privacy', 'Customer data', privacy],
  ['access', 'Access', access],
  ['audit', 'Audit log', audit],
  ['backups', 'Backups', backups],
]

export function show(main, { id, query, signal }) {
  if (!isSupervisor()) throw Object.assign(new Error('This page takes the role "supervisor".'), { status: 403 })
  const [current, title, content] = parts.find(([key]) => key === id) ?? parts[0]
  const tab = ([key, text]) => h('a', { href: `#/supervision/${key}`, 'aria-current': key === current && 'page' }, text)
  document.title = `${title} · Redoubt`
  main.append(
    h('h1', null, 'Supervision'),
    h('nav', { class: 'tabs', 'aria-label': 'Supervision' }, parts.map(tab)),
    h('div', { id: 'supervision' }, content(signal, Object.fromEntries(query))),
  )
}
