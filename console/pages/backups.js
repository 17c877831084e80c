// How far the backups have come.

import { get } from '../lib/api.js'
import { ago, h, loaded, name, sheet, table, time } from '../lib/dom.js'
import { hint } from '../lib/forms.js'
import { isOperator } from '../lib/session.js'

const jobs = { log: 'Continuous copy', full: 'Full backup', test: 'Test of a restore' }

export function backups(signal) {
  const load = () =>
    get('/cluster/backup', {}, signal).catch(error => (error.status === 404 ? {} : Promise.reject(error)))
  return sheet('Backups', loaded(signal, load, content, 30))
}

function content(status) {
  const advice = isOperator() ? 'Name one in its configuration.' : 'Tell an operator.'
  if (!status.target) return h('p', { class: 'bad' }, `This node has no target for backups. ${advice}`)
  const rows = Object.entries(jobs).map(([key, title]) => {
    const { time: last, failure } = status[key]
    return [
      title,
      failure ? h('b', { class: 'bad' }, 'fails: ', name(failure)) : last ? 'succeeded' : 'has not run',
      last ? [time(last), ` (${ago(last)})`] : 'never',
    ]
  })
  return [table('Backups', ['Job', 'Detail', 'Last success'], rows), isOperator() && hint('To ', name(status.target))]
}
