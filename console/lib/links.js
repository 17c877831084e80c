// Who else uses the devices and IP addresses of a customer: a picture, and a table that says the same.

import { get, path } from './api.js'
import { cross, figure, legend } from './chart.js'
import { h, loaded, number, shortID, svg, table } from './dom.js'
import { customerName, isPaymentID, kinds, link } from './payments.js'

/** By kind in the API: its page. */
const pages = { user: 'customers', device: 'devices', address: 'addresses' }
const nameOf = node => (node.kind === 'user' ? node.email || customerName(node.id) : node.id)
const shapes = {
  user: (x, y) => svg('circle', { cx: x, cy: y, r: 4.5 }),
  device: (x, y) => svg('rect', { x: x - 4, y: y - 4, width: 8, height: 8 }),
  address: (x, y) => svg('path', { d: `M${x} ${y - 5.5}l5.5 5.5l-5.5 5.5l-5.5 -5.5z` }),
}
/** What everybody shares, such as the address of a mobile network, says nothing about those who use it. */
const frauds = node => (node.shared_by_many ? 0 : node.known_frauds)
const alerts = node => (node.shared_by_many ? 0 : node.alerts)
const mark = (node, x, y) => [shapes[node.kind](x, y), frauds(node) > 0 && cross(x, y)]
const look = node => (frauds(node) ? 'block' : alerts(node) ? 'review' : 'approve')
const byRisk = (a, b) => frauds(b) - frauds(a) || alerts(b) - alerts(a) || a.distance - b.distance

const rows = 12
const rowHeight = 22
/** Between the names of a column and the next one. Lines bend only there. */
const gutter = 40
const ruler = new OffscreenCanvas(1, 1).getContext('2d')

/** A column for each distance. What leads to a fraud or an alert comes first and has a strong line. */
function draw(width, { nodes, links }) {
  const columns = Math.min(Math.max(...nodes.map(node => node.distance)) + 1, Math.max(2, Math.floor(width / 140)))
  const step = width / columns
  // Nodes come by distance, and a link begins at the nearer one.
  const lines = links.map(({ from, to }) => [from, to]).sort((a, b) => b[1] - a[1])
  const leads = nodes.map(node => alerts(node) + frauds(node) > 0)
  for (const [near, far] of lines) leads[near] ||= leads[far]

  const places = new Map()
  const texts = []
  const all = Array.from({ length: columns }, (_, distance) =>
    [...nodes.keys()].filter(i => nodes[i].distance === distance),
  )
  const height = rowHeight * (Math.min(Math.max(...all.map(column => column.length)), rows + 1) + 0.5)
  all.forEach((column, distance) => {
    const shown = column.toSorted((a, b) => leads[b] - leads[a] || byRisk(nodes[a], nodes[b])).slice(0, rows)
    // Beside what they are linked with, so that few lines cross.
    const level = i => {
      const near = lines.filter(([a, b]) => b === i && places.has(a)).map(([a]) => places.get(a)[1])
      return near.length ? near.reduce((sum, y) => sum + y, 0) / near.length : height
    }
    const levels = new Map(shown.map(i => [i, level(i)]))
    const isCut = shown.length < column.length
    const top = (height - rowHeight * (shown.length - 1 + isCut)) / 2
    shown
      .toSorted((a, b) => levels.get(a) - levels.get(b))
      .forEach((i, row) => {
        places.set(i, [distance * step + 8, top + row * rowHeight])
      })
    if (isCut) {
      const y = top + shown.length * rowHeight + 4
      texts.push(svg('text', { x: distance * step + 18, y }, `and ${number(column.length - shown.length)} more`))
    }
  })

  ruler.font = `11px ${getComputedStyle(document.body).fontFamily}`
  const labels = new Map()
  for (const i of places.keys()) {
    const room = step - 20 - (nodes[i].distance < columns - 1 ? gutter : 0)
    let text = nameOf(nodes[i])
    const [start, letters] = [[...text].slice(0, 4).join(''), [...text].slice(4).slice(-80)]
    // Ids often differ only at their end.
    while (ruler.measureText(text).width > room && letters.shift()) text = `${start}…${letters.join('')}`
    labels.set(i, text)
  }
  const curve = ([near, far]) => {
    const [[x, y], [endX, endY]] = [places.get(near), places.get(far)]
    const start = x + 14 + ruler.measureText(labels.get(near)).width
    const middle = endX - 6 - gutter / 2
    return svg('path', {
      class: leads[far] ? 'link leads' : 'link',
      d: `M${start} ${y}H${endX - 6 - gutter}C${middle} ${y} ${middle} ${endY} ${endX - 6} ${endY}`,
    })
  }
  const node = ([i, [x, y]]) => {
    const { kind, id, payments, alerts, known_frauds } = nodes[i]
    return svg(
      'a',
      { href: `#/${path`${pages[kind]}/${id}`}`, tabindex: -1, class: `mark ${look(nodes[i])}` },
      svg(
        'title',
        null,
        `${kinds[pages[kind]].title} ${id}: ${payments} payments, ${alerts} alerts, ${known_frauds} known frauds`,
      ),
      mark(nodes[i], x, y),
      // Isolated, so that its direction changes nothing beside it.
      svg('text', { x: x + 10, y: y + 4 }, `\u2068${labels.get(i)}\u2069`),
    )
  }
  return svg(
    'svg',
    { width, height, 'aria-hidden': 'true' },
    lines.filter(([near, far]) => places.has(near) && places.has(far)).map(curve),
    [...places].map(node),
    texts,
  )
}

function list({ nodes, links }) {
  const near = nodes.map(() => [])
  for (const { from, to } of links) near[to].push(nodes[from])
  const entries = [...nodes.entries()].filter(([, node]) => node.distance > 0).sort(([, a], [, b]) => byRisk(a, b))
  const row = ([i, node]) => [
    [
      svg('svg', { width: 14, height: 14, class: `mark ${look(node)}`, 'aria-hidden': 'true' }, mark(node, 7, 7)),
      ' ',
      link(pages[node.kind], node.id, nameOf(node)),
      node.shared_by_many && h('div', { class: 'quiet' }, 'used by many'),
    ],
    near[i].slice(0, 3).map((other, i) => [i ? ', ' : '', shortID(nameOf(other))]),
    ...[node.payments, node.alerts].map(value => number(value) + (value && node.shared_by_many ? '+' : '')),
    node.known_frauds ? h('strong', { class: 'bad' }, number(node.known_frauds)) : '0',
  ]
  const box = h('div', { class: 'links' })
  const show = length =>
    box.replaceChildren(
      table('Links', ['Name', 'Through', 'Payments', 'Alerts', 'Frauds'], entries.slice(0, length).map(row)),
      entries.length > length
        ? h('button', { type: 'button', onclick: () => show(entries.length) }, `Show all ${number(entries.length)}`)
        : '',
    )
  show(8)
  return box
}

/** Each payment of a guest is a customer of its own. Here those with the same e-mail address become one. */
function withGuestsMerged({ nodes: all, links, complete }) {
  const nodes = []
  const guests = new Map()
  const places = all.map(node => {
    const email = node.kind === 'user' && isPaymentID(node.id) && node.email?.toLowerCase()
    if (!guests.has(email)) {
      if (email) guests.set(email, nodes.length)
      return nodes.push({ ...node }) - 1
    }
    for (const key of ['payments', 'alerts', 'known_frauds']) nodes[guests.get(email)][key] += node[key]
    return guests.get(email)
  })
  const pairs = links.map(({ from, to }) => [places[from], places[to]].sort((a, b) => a - b))
  const distinct = new Map(pairs.map(([from, to]) => [`${from} ${to}`, { from, to }]))
  return { nodes, links: [...distinct.values()], complete }
}

const load = (kind, id, signal) => get('/links', { [kinds[kind].field]: id }, signal).then(withGuestsMerged)

const caption = [
  ['approve', shapes.user, 'customer'],
  ['approve', shapes.device, 'device'],
  ['approve', shapes.address, 'IP address'],
  ['review', shapes.user, 'has alerts'],
  ['block', (x, y) => [shapes.user(x, y), cross(x, y)], 'known fraud'],
]
const picture = found =>
  figure(
    width => draw(width, found),
    caption.map(entry => legend(...entry)),
  )

/** The search does not follow what a crowd uses, so these customers are not among its nodes. */
const crowds = ({ nodes }) =>
  nodes
    .filter(node => node.shared_by_many && node.distance < 2)
    .map(({ kind, id }) =>
      h(
        'p',
        null,
        h('strong', null, 'More than 50 customers'),
        kind === 'device' ? ' use the device ' : ' use the IP address ',
        link(pages[kind], id),
        '.',
      ),
    )

/** `kind`: "customers", "devices" or "addresses". */
export const links = (kind, id, signal) =>
  loaded(
    signal,
    () => load(kind, id, signal),
    found =>
      found.nodes.length > 1
        ? [
            crowds(found),
            picture(found),
            found.complete ? '' : h('p', { class: 'quiet' }, 'There are more: these are from the newest payments.'),
            list(found),
          ]
        : h('p', null, 'No payment has a device or an IP address.'),
  )
