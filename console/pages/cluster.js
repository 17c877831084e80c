// The members of the cluster, what operators can do with them, and what has happened.

import { call, get, path } from '../lib/api.js'
import { nextStep } from '../lib/banner.js'
import { count, fold, h, loaded, name, number, table, time } from '../lib/dom.js'
import { kafka } from './kafka.js'
import { ask, change, notify } from '../lib/messages.js'
import { isOperator, session } from '../lib/session.js'

export function show(main, { signal }) {
  document.title = 'Cluster · Redoubt'
  main.append(
    h('h1', null, 'Cluster'),
    loaded(signal, () => load(signal), content, 3),
    ...(isOperator()
      ? [
          h(
            'div',
            { class: 'columns' },
            h(
              'div',
              null,
              h(
                'section',
                { class: 'sheet' },
                fold(
                  'History',
                  loaded(signal, () => get('/cluster/history', { limit: 50 }, signal), history, 10),
                ),
              ),
            ),
            h('div', null, kafka(signal)),
          ),
        ]
      : []),
  )
}

/** The cluster as the node behind the page sees it, and what each node says of itself, by its number. */
async function load(signal) {
  const cluster = await get('/cluster', {}, signal)
  const nodes = new Map([[cluster.node, cluster]])
  const ask = async ({ id, url }) => {
    const answer = await call('GET', '/cluster', { node: url, signal }).catch(() => null)
    if (answer?.data.node === id) nodes.set(id, answer.data)
  }
  if (session.local)
    await Promise.all(cluster.members.filter(member => member.url && member.id !== cluster.node).map(ask))
  // The leader knows how far each member is.
  return { cluster: { ...cluster, members: nodes.get(cluster.leader)?.members ?? cluster.members }, nodes }
}

const problemLine = (problem, place) =>
  h('p', null, h('strong', { class: 'bad' }, `${place}: ${problem.detail}.`), ' ', nextStep(problem))

function content({ cluster, nodes }) {
  const away = cluster.members.filter(member => !member.reachable)
  const isReady = cluster.leader && !away.length
  return [
    h(
      'p',
      { class: isReady ? 'lead' : 'lead bad' },
      cluster.leader
        ? [
            away.length
              ? `${count(away.length, 'node')} of ${cluster.members.length} cannot be reached: ${away.map(member => member.id).join(', ')}. `
              : cluster.members.length > 1 && `All ${cluster.members.length} nodes can be reached. `,
            `Node ${cluster.leader} leads${away.length ? ', and payments go on' : ''}.`,
          ]
        : 'No leader is known, so nothing can be written. A majority of the nodes must run: start one that does not.',
    ),
    ...cluster.cluster_problems.map(problem => problemLine(problem, 'Cluster')),
    ...[...nodes].flatMap(([id, { problems = [] }]) => problems.map(problem => problemLine(problem, `Node ${id}`))),
    h('section', { class: 'sheet' }, members(cluster, nodes), isOperator() && actions(cluster, nodes)),
    h(
      'p',
      { class: 'quiet' },
      `Seen by node ${cluster.node} of the cluster ${cluster.cluster_id}, version ${cluster.cluster_version}.`,
      cluster.shard && ` Shard ${cluster.shard.number} of ${cluster.shard.count}, counted from 0.`,
      !session.local && [' ', h('code', null, 'redoubt console'), ' also asks the other nodes.'],
    ),
  ]
}

const states = { probe: 'looks for its place', replicate: 'works', snapshot: 'gets a snapshot' }

function members(cluster, nodes) {
  const bad = text => h('strong', { class: 'bad' }, text)
  const state = member => {
    if (!member.reachable) return bad('cannot be reached')
    if (nodes.get(member.id)?.maintenance) return 'in maintenance'
    const { sent_bytes, total_bytes, detail } = member.snapshot ?? {}
    return [
      states[member.state] ?? 'works',
      detail ? `: ${detail}` : total_bytes && ` (${number(Math.floor((100 * sent_bytes) / total_bytes))} %)`,
    ]
  }
  const database = ({ state, detail }) => (state === 'connected' ? state : h('span', { title: detail }, bad(state)))
  const row = member => {
    const node = nodes.get(member.id)
    return [
      h('b', null, member.id),
      member.role,
      state(member),
      member.role === 'leader' ? '–' : member.lag === undefined ? '–' : count(member.lag, 'entry', 'entries'),
      node ? node.version : '–',
      node ? database(node.postgres) : '–',
      node ? `${number(Math.round(node.log_bytes / 2 ** 20))} MiB` : '–',
      h(
        'a',
        { id: `url-${member.id}`, href: `${member.url ?? ''}/console/#/cluster`, title: 'The console of this node' },
        name(member.url ?? member.address),
      ),
      h(
        'button',
        {
          id: `node-${member.id}`,
          type: 'button',
          'aria-label': `Change node ${member.id}`,
          onclick: () => manage(member, cluster, nodes),
        },
        'Change',
      ),
    ]
  }
  return table(
    'Members',
    ['Node', 'Role', 'State', 'Behind', 'Version', 'PostgreSQL', 'Log', 'URL', isOperator() && ''],
    cluster.members.map(row),
  )
}

// MARK: One member

/** Offers what can be done with a member, and says what it does. */
async function manage(member, cluster, nodes) {
  const { id, role, url } = member
  const isOn = nodes.get(id)?.maintenance
  const choices = {
    lead: role === 'voter' && ['Let it lead', 'Writes wait for a moment, and none is lost.'],
    maintain:
      nodes.has(id) &&
      (session.local || (url && new URL(url).origin === location.origin)) &&
      (isOn
        ? ['End the maintenance', 'It may lead again, and load balancers use it.']
        : [
            'Start maintenance',
            'It hands the leadership over, keeps its vote and its copy, and load balancers avoid it. Then it can be stopped.',
          ]),
    replace: [
      'Replace',
      'Another node, or this one with an empty disk, takes its place and gets everything from the others.',
    ],
    remove: ['Remove', removal(cluster, id)],
  }
  const offered = Object.entries(choices).filter(([, choice]) => choice)
  const action = await ask(
    `Node ${id}`,
    h(
      'dl',
      { class: 'choices' },
      offered.map(([, [title, text]]) => h('div', null, h('dt', null, title), h('dd', null, text))),
    ),
    offered.map(([key, [title]]) => [key, title, key === 'remove' ? 'danger' : '']),
  )
  // Only `redoubt console` can ask a certain node. Else the page can do this for the node at its own address.
  const options = session.local ? { node: url } : {}
  if (action === 'lead') {
    const made = await change('POST', '/cluster/leader', { target: id })
    if (made) notify(`Node ${made.to} leads. Nothing was taken for ${number(Math.round(made.pause_ms))} ms.`)
  }
  if (action === 'maintain') {
    const made = await change('PUT', '/cluster/maintenance', { enabled: !isOn }, options)
    if (made) notify(`Node ${id} is ${made.maintenance ? 'in' : 'out of'} maintenance.`)
  }
  if (action === 'replace') await replaceNode(member)
  if (
    action === 'remove' &&
    (await ask(`Remove node ${id}?`, h('p', null, removal(cluster, id)), [['yes', `Remove node ${id}`, 'danger']]))
  ) {
    done(await change('DELETE', path`/cluster/members/${id}`))
  }
}

function removal({ membership: { voters } }, id) {
  const left = voters.filter(voter => voter !== id).length
  const spare = Math.ceil(left / 2) - 1
  const rest = spare
    ? `the cluster works while at most ${number(spare)} of them ${spare === 1 ? 'is' : 'are'} away`
    : 'all of them must run'
  return `${count(left, 'voter')} ${left === 1 ? 'is' : 'are'} left, and ${rest}. The node can return only with an empty disk.`
}

const done = receipt =>
  receipt && notify(receipt.final ? 'The members are changed.' : 'The change goes on. The table shows how far it is.')

// MARK: New members

const field = (title, attributes) =>
  h('label', null, title, h('input', { required: true, autocomplete: 'off', ...attributes }))

function newMember({ id = '', address = '', url = '' } = {}) {
  const fields = [
    field('Number', { type: 'number', min: 1, max: 65_535, value: id }),
    field('Address for the other nodes', { placeholder: '10.0.0.4:7104', value: address }),
    field('URL for clients', { type: 'url', placeholder: 'https://10.0.0.4:8444', value: url }),
  ]
  const read = () => {
    const [number, peer, url] = fields.map(label => label.querySelector('input').value.trim())
    return { number: Number(number), peer_address: peer, url }
  }
  return { fields, read }
}

async function replaceNode(member) {
  const { fields, read } = newMember(member)
  const text = `Start the new node first, with an empty disk and an empty database. Node ${member.id} must be stopped.`
  if (!(await ask(`Replace node ${member.id}`, [h('p', null, text), fields], [['yes', 'Replace', 'danger']]))) return
  done(await change('POST', '/cluster/replace', { number: member.id, by: read() }))
}

async function add() {
  const { fields, read } = newMember()
  const text = 'Start the node first. It gets everything from the others, and votes once it has caught up.'
  if (await ask('Add a node', [h('p', null, text), fields], [['yes', 'Add']]))
    done(await change('POST', '/cluster/members', read()))
}

// MARK: The whole cluster

function actions(cluster, nodes) {
  const button = (id, text, onclick) => h('button', { id, type: 'button', onclick }, text)
  const isBehind = cluster.version !== cluster.cluster_version
  return h(
    'p',
    { class: 'buttons' },
    button('add-node', 'Add a node', add),
    button('verify', 'Compare the copies', () => verify(cluster, nodes)),
    isBehind && button('finish', `Finish the upgrade to ${cluster.version}`, () => finish(cluster)),
  )
}

async function finish({ version, cluster_version }) {
  const text = `All nodes then use the formats of ${version}, and none can go back to ${cluster_version}.`
  if (!(await ask('Finish the upgrade?', h('p', null, text), [['yes', 'Finish the upgrade']]))) return
  const made = await change('POST', '/cluster/upgrade/finish')
  if (made) notify(`The cluster uses version ${made.to}.`)
}

/** Has every node compute a digest of its content at one place of the log. */
async function verify({ node, members }, nodes) {
  const started = await change('POST', '/cluster/verify')
  if (!started) return
  notify('The nodes read their copies.')
  const asked = session.local ? members.filter(member => nodes.has(member.id)) : [{ id: node }]
  const digest = async ({ url }) => {
    for (;;) {
      const answer = await call('GET', path`/cluster/digest/${started.index}`, { node: url })
      if (answer.status === 200) return answer.data
      await new Promise(resolve => setTimeout(resolve, 500))
    }
  }
  try {
    const found = await Promise.all(asked.map(digest))
    const short = answer => `node ${answer.node} has ${answer.digest.slice(0, 12)}`
    const what = `${count(found[0].transactions, 'payment')} at entry ${number(started.index)}`
    if (found.length === 1) {
      notify([`${what}: ${short(found[0])}. `, h('code', null, 'redoubt verify'), ' asks the other nodes too.'])
    } else if (new Set(found.map(answer => answer.digest)).size === 1) {
      notify(`${found.length} nodes have the same content: ${what}.`)
    } else {
      notify(`The nodes differ: ${found.map(short).join(', ')}.`, { isError: true })
    }
  } catch (problem) {
    notify(`Not compared: ${problem.message}`, { isError: true })
  }
}

/** Without the numbers that tell a node's incarnations and starts apart. */
const plain = detail => detail.replace(/\bn(\d+)(\/[\w.]+)*/g, 'node $1')

const history = ({ events }) =>
  table(
    'History',
    ['Time', 'What'],
    events.filter(({ kind }) => kind !== 'identity').map(({ time: at, detail }) => [time(at), name(plain(detail))]),
  )
