// The cases and single alerts that wait for a verdict, live.

import { get, parse } from './api.js'
import { alertsIn, itemOf, lacksCases, ties, tiesOf } from './cases.js'
import { age, count, h, name, number, replace, time } from './dom.js'
import { caseConditions, chosen, conditions, filterBar, matches, orders, ownViews } from './filters.js'
import { bind } from './keys.js'
import { pageOf, reviewKeys, view } from './payment.js'
import { changes, claimNext, copyStanding, isDecided, isMine, perform, update } from './reviews.js'
import { cells } from './rows.js'
import { session } from './session.js'

/** The title of each view, and the state of its alerts. */
const views = {
  open: ['Open', 'open'],
  mine: ['Mine', 'assigned'],
  assigned: ['Assigned', 'assigned'],
  confirmed: ['Confirmed', 'confirmed'],
  dismissed: ['Dismissed', 'dismissed'],
}

const whose = view => ({ state: views[view][1], assignee: view === 'mine' ? session.subject : null })
const standing = ({ state, assignee, summary }) => [state, assignee, summary?.alert_count].join()
const areTied = (item, alert) => tiesOf(item).some(({ kind, value }) => ties[kind].of(alert.transaction) === value)

/** How many alerts are shown at first, and with each "Show more". */
const lengths = [100, 300, 1000]

/** The alert that was current when somebody left the queue, for the way back. */
let last = null

export function show(main, { query, signal }) {
  document.title = 'Queue · Redoubt'
  const place = Object.hasOwn(views, query.get('view')) ? query.get('view') : 'open'
  const [title, state] = views[place]
  /** By id. */
  let alerts = new Map()
  let order = []
  let current = last
  let selected = new Set()
  let length = lengths[0]
  let hasMore = false
  /** As the server gave them last. */
  let listed = []
  let coversFrom = null
  let hasCases = true
  const isGrouped = () => hasCases && query.get('show') !== 'alerts'
  const sort = () => (Object.hasOwn(orders, query.get('sort')) ? query.get('sort') : 'score')

  // MARK: Elements

  const list = h('ul', {
    id: 'queue',
    role: 'listbox',
    tabindex: 0,
    'aria-label': `${title} alerts`,
    'aria-multiselectable': 'true',
    onclick: event => {
      const id = event.target.closest('li')?.dataset.id
      if (!id) return
      if (event.target.closest('.tick') || event.shiftKey) return select(id, event.shiftKey)
      go(id)
      if (!isWide.matches) open()
    },
    onkeydown: event => {
      const action = {
        ArrowDown: () => move(1),
        ArrowUp: () => move(-1),
        Home: () => go(order[0]),
        End: () => go(order.at(-1)),
        Enter: open,
        ' ': () => select(current),
      }[event.key]
      if (!action || event.ctrlKey || event.metaKey || event.altKey) return
      event.preventDefault()
      action()
    },
  })
  const panel = h('section', { id: 'alert', 'aria-label': 'Alert' })
  const counts = Object.fromEntries(Object.keys(views).map(id => [id, h('b')]))
  const tabs = h('nav', { id: 'views', 'aria-label': 'Views' })
  const bar = h('div', { id: 'bar' })
  const foot = h('p', { id: 'foot' })
  const filtering = filterBar(query, next => {
    history.replaceState(null, '', `#/queue${next.size ? `?${next}` : ''}`)
    query = next
    length = lengths[0]
    isLoaded = false
    alerts = new Map([...alerts].filter(([, alert]) => !alert.summary && matches(alert, query)))
    renderTabs()
    render()
    refresh()
  })
  const isWide = matchMedia('(min-width: 1100px)')
  main.append(
    h(
      'div',
      { id: 'desk' },
      h('div', { id: 'list' }, h('h1', { class: 'unseen' }, 'Queue'), tabs, filtering.box, bar, list, foot),
      panel,
    ),
  )

  function renderTabs() {
    const own = ownViews()
    const isOwn = own.some(([, text]) => text === String(query))
    const tab = (title, text, isCurrent) =>
      h('a', { href: `#/queue${text && `?${text}`}`, 'aria-current': isCurrent ? 'page' : null }, title)
    // The counts follow these two, so the tabs keep them.
    const kept = [...query].filter(([key]) => key === 'decision' || key === 'show')
    const link = view => String(new URLSearchParams(view === 'open' ? kept : [...kept, ['view', view]]))
    tabs.replaceChildren(
      ...Object.entries(views).map(([id, [title]]) => tab([title, ' ', counts[id]], link(id), id === place && !isOwn)),
      ...own.map(([title, text]) => tab(name(title), text, text === String(query))),
    )
  }

  // MARK: List

  const rows = new Map()
  const wereShown = new WeakSet()
  function row(alert) {
    wereShown.add(alert)
    const li =
      rows.get(alert.id) ??
      h('li', { id: `row-${alert.id}`, role: 'option', 'data-id': alert.id, 'aria-selected': 'false' })
    const { revision, state, assignee, isWaiting, summary, created_at } = alert
    const content = [
      revision,
      state,
      assignee,
      isWaiting,
      summary?.alert_count,
      age(summary?.last_at ?? created_at),
    ].join()
    if (li.dataset.content === content) return li
    li.dataset.content = content
    li.classList.toggle('waiting', Boolean(alert.isWaiting))
    li.replaceChildren(...cells(alert))
    rows.set(alert.id, li)
    return li
  }

  /** The server has applied the filters to the alerts that it gave. */
  const isHere = alert => alert.state === state && (place !== 'mine' || isMine(alert))
  const compare = (a, b) => orders[sort()][1](a, b)

  function render() {
    const shown = [...alerts.values()].filter(alert => alert.id === current || alert.isWaiting || isHere(alert))
    // Only the server knows all alerts of a case, so its order counts, and other rows go in between.
    const ranks = new Map(listed.map(({ id }, i) => [id, i]))
    for (const alert of shown) {
      if (!ranks.has(alert.id)) ranks.set(alert.id, listed.findLastIndex(other => compare(other, alert) < 0) + 0.5)
    }
    shown.sort((a, b) => ranks.get(a.id) - ranks.get(b.id) || compare(a, b))
    order = shown.map(alert => alert.id)
    const ids = new Set(order)
    selected = selected.intersection(ids)
    for (const [id, li] of rows) {
      if (!ids.has(id)) {
        li.remove()
        rows.delete(id)
      }
    }
    shown.forEach((alert, i) => {
      const li = row(alert)
      if (list.children[i] !== li) list.insertBefore(li, list.children[i] ?? null)
    })
    if (!rows.get(current)?.classList.contains('current')) {
      go(ids.has(current) ? current : shown.find(alert => !alert.isWaiting)?.id)
    }
    renderBar()
  }

  function renderBar() {
    const button = (id, text, onclick) => h('button', { id, type: 'button', onclick }, text)
    for (const [id, li] of rows) li.setAttribute('aria-selected', selected.has(id))
    const items = order.map(id => alerts.get(id))
    const cases = items.some(item => item.summary) && `${count(items.length, 'case')} with `
    replace(
      bar,
      ...(selected.size
        ? [
            h('strong', null, `${number(selected.size)} selected`),
            button('confirm-selected', 'Confirm fraud', () => act('confirm')),
            button('dismiss-selected', 'Dismiss', () => act('dismiss')),
            button('take-selected', 'Assign to me', () => act('take')),
            button('clear', 'Clear', () => selectAll(false)),
          ]
        : [
            h('span', null, isLoaded && [hasMore && 'The first ', cases, alertsIn(items)]),
            order.length > 1 ? button('select-all', 'Select all', () => selectAll(true)) : '',
            button('next', ['Take the next ', h('kbd', null, 'g')], next),
          ]),
    )
    const isFiltered = Object.keys(chosen(query)).length > 0
    replace(
      foot,
      !isLoaded
        ? h('span', { class: 'loading' }, 'Loading …')
        : order.length
          ? ''
          : isFiltered
            ? 'No alerts here with these filters. New ones appear by themselves.'
            : 'No alerts here. New ones appear by themselves.',
      hasMore && length < lengths.at(-1) ? button('more', 'Show more', showMore) : '',
      hasMore && length === lengths.at(-1) ? 'Filter to see others.' : '',
      coversFrom
        ? h('a', { href: '#/queue?show=alerts' }, ' Alerts before ', time(coversFrom), ' are in no case.')
        : '',
    )
  }

  function showMore() {
    length = lengths.find(other => other > length) ?? length
    load()
  }

  function select(id, toHere) {
    const [from, to] = [order.indexOf(current), order.indexOf(id)].sort((a, b) => a - b)
    if (toHere && from >= 0) for (const between of order.slice(from, to + 1)) selected.add(between)
    else if (!selected.delete(id) && id) selected.add(id)
    renderBar()
  }

  function selectAll(isAll) {
    selected = new Set(isAll ? order : [])
    renderBar()
  }

  // MARK: The current alert

  let shownAlert = new AbortController()
  let inPanel
  let timer
  function go(id) {
    rows.get(current)?.classList.remove('current')
    last = current = id ?? null
    const li = rows.get(current)
    li?.classList.add('current')
    li?.scrollIntoView({ block: 'nearest' })
    if (li) list.setAttribute('aria-activedescendant', li.id)
    else list.removeAttribute('aria-activedescendant')
    // Moving through the list quickly loads nothing on the way.
    clearTimeout(timer)
    timer = setTimeout(showCurrent, 60)
  }

  function showCurrent() {
    const alert = alerts.get(current)
    if (signal.aborted || !isWide.matches || (alert && alert === inPanel)) return
    shownAlert.abort()
    shownAlert = new AbortController()
    inPanel = alert
    panel.replaceChildren(
      alert
        ? view(alert, AbortSignal.any([signal, shownAlert.signal]), action => act(action, [alert]))
        : isLoaded
          ? h('p', { class: 'empty' }, 'Nothing waits here. New alerts appear by themselves.')
          : '',
    )
    panel.scrollTop = 0
  }

  function move(step) {
    const next = order.indexOf(current) + step
    go(order[Math.min(Math.max(next, 0), order.length - 1)])
    if (next === order.length && hasMore) showMore()
  }
  function open() {
    const alert = alerts.get(current)
    // An early Enter is meant for the question that is about to come.
    if (alert && !alert.isWaiting) location.hash = pageOf(alert)
  }

  // MARK: Reviews

  async function act(action, targets) {
    targets ??= (selected.size ? [...selected] : [current]).map(id => alerts.get(id))
    targets = targets.filter(alert => alert && !alert.isWaiting)
    if (!targets.length) return
    const ids = new Set(targets.map(alert => alert.id))
    // What follows the alert now, because the list changes with the verdict.
    const place = Math.max(order.indexOf(current), 0)
    const following = [...order.slice(place), ...order.slice(0, place).reverse()].find(
      id => !ids.has(id) && !alerts.get(id).isWaiting,
    )
    const isVerdict = action => action === 'confirm' || action === 'dismiss'
    const leave = () => {
      go(following)
      if (panel.contains(document.activeElement)) list.focus({ preventScroll: true })
    }
    const isShown = ids.has(current)
    if (isVerdict(action) && targets.length === 1 && isShown && !targets[0].summary) leave()
    const made = await perform(action, targets, { replaces: isDecided({ state }), isShown })
    if (!made) return
    selected = selected.difference(ids)
    if (isVerdict(made) && ids.has(current)) leave()
    render()
    // Somebody who decides quickly does not wait for the next ones.
    if (hasMore && !isLoading && order.length < lengths[0] / 2) load()
  }

  async function next() {
    const { decision, single_blocks } = caseConditions(query)
    const alert = await claimNext({
      cases: isGrouped() && { decision, single_blocks, sort: sort() },
      alerts: { decision: conditions(query).decision },
    })
    if (!alert || signal.aborted) return
    alerts.set(alert.id, { ...alert, reviewedAt: performance.now() })
    // The current row stays in the list, whatever its state.
    go(alert.id)
    render()
    go(alert.id)
    refreshSoon()
    if (!isWide.matches) open()
  }

  // MARK: Loading

  let turn = 0
  let isLoaded = false
  let isLoading = false
  async function load(consistency) {
    const start = performance.now()
    const own = ++turn
    const before = new Set(alerts.keys())
    isLoading = true
    let answer
    try {
      const common = { ...whose(place), sort: sort(), limit: length, consistency }
      answer = isGrouped()
        ? await get('/cases', { ...caseConditions(query), ...common }, signal)
        : await get('/alerts', { ...conditions(query), ...common }, signal)
    } catch (problem) {
      if (own === turn && isGrouped() && lacksCases(problem)) {
        hasCases = false
        return await load()
      }
      if (!signal.aborted && own === turn) foot.replaceChildren(h('span', { class: 'problem' }, problem.message))
    }
    if (own !== turn) return
    isLoading = false
    if (!answer) return
    listed = answer.alerts ?? answer.cases.map(itemOf)
    const found = new Map(listed.map(alert => [alert.id, alert]))
    // Objects that are shown or wait for an answer stay the same, and new ones have come meanwhile.
    for (const [id, alert] of alerts) {
      const now = found.get(id)
      // A case has no revision that would show an answer to be older than our review.
      const isAhead = alert.isWaiting || alert.reviewedAt > start
      if (now && !isAhead && !now.summary !== !alert.summary) continue
      if (now && (alert.summary ? !isAhead && standing(now) !== standing(alert) : now.revision > alert.revision)) {
        update(alert, now)
      }
      // The current row stays, unless it has become part of a case.
      const isKept = () =>
        id === current && !(isHere(alert) && listed.some(item => item.summary && areTied(item, alert)))
      if (now || isAhead || isKept() || !before.has(id)) found.set(id, alert)
    }
    alerts = found
    hasMore = answer.next_cursor !== null
    isLoaded = true
    coversFrom = answer.covers_from
    filtering.suggest(listed)
    render()
    showCurrent()
  }

  const refresh = () => load().then(() => showCounts())

  let isDue = false
  /** New alerts alone change only the number of open cases, and each count is a read in the audit log. */
  let isReviewed = false
  let isPausing = false
  /** An attack brings many alerts a second. The reading includes all that this page has seen or done. */
  async function refreshSoon(isAfterReview = true) {
    isDue = true
    isReviewed ||= isAfterReview
    if (isPausing) return
    isPausing = true
    while (isDue && !signal.aborted) {
      const wasReviewed = isReviewed
      isDue = isReviewed = false
      await load('linearizable')
      await showCounts(wasReviewed ? undefined : ['open'])
      await new Promise(resolve => setTimeout(resolve, 2000))
    }
    isPausing = false
  }

  async function showCounts(ids = Object.keys(views)) {
    const asked = query
    const { decision, single_blocks } = caseConditions(query)
    const total = async id => [
      id,
      (await get('/cases', { decision, single_blocks, ...whose(id), limit: 1 }, signal)).total,
    ]
    const counting = isGrouped()
      ? Promise.all(ids.map(total)).then(Object.fromEntries)
      : get('/alerts/counts', { decision: conditions(query).decision }, signal)
    const now = await counting.catch(() => ({}))
    if (asked !== query) return
    // A node counts no further.
    for (const [id, value] of Object.entries(now)) counts[id].textContent = number(value) + (value === 1e5 ? '+' : '')
  }

  let stream
  function listen() {
    stream?.close()
    if (document.hidden || signal.aborted) return
    stream = new EventSource('/alerts/stream')
    // Nothing is missed: the list is read once the stream is open.
    stream.onopen = () => refresh()
    stream.onerror = () => {
      if (!isLoaded && !isLoading) refresh()
      if (stream.readyState === EventSource.CLOSED) setTimeout(listen, 2000)
    }
    stream.addEventListener('alert', ({ data }) => {
      const alert = parse(data)
      if (isGrouped() && !isDecided({ state })) refreshSoon(false)
      if (alerts.has(alert.id) || !isHere(alert) || !matches(alert, query)) return
      // It comes with its case.
      if (isGrouped() && [...alerts.values()].some(item => isHere(item) && areTied(item, alert))) return
      // It may belong after those that are loaded.
      const end = alerts.get(order.at(-1))
      if (hasMore && end && compare(alert, end) > 0) return
      alerts.set(alert.id, alert)
      schedule()
    })
  }

  let isScheduled = false
  function schedule() {
    if (isScheduled) return
    isScheduled = true
    requestAnimationFrame(() => {
      isScheduled = false
      render()
    })
  }
  changes.addEventListener(
    'change',
    ({ detail }) => {
      const alert = alerts.get(detail.id)
      // A case has the id of its first alert.
      if (alert && !alert.summary === !detail.summary) copyStanding(detail, alert)
      // A row comes back when its verdict is undone.
      else if (!alert && wereShown.has(detail) && isHere(detail)) alerts.set(detail.id, detail)
      if (!detail.isWaiting) refreshSoon()
      schedule()
    },
    { signal },
  )

  // Browsers open few connections to a server, so a page that nobody sees has none.
  document.addEventListener('visibilitychange', listen, { signal })
  // Reviews of others are not in the stream.
  const refreshing = setInterval(() => {
    if (!document.hidden && !isLoading) refresh()
  }, 20_000)
  signal.addEventListener('abort', () => {
    clearInterval(refreshing)
    stream?.close()
  })
  isWide.addEventListener('change', showCurrent, { signal })

  bind(
    {
      j: ['Next row', () => move(1)],
      k: ['Previous row', () => move(-1)],
      ...reviewKeys(act),
      g: ['Take the next open case or alert', next],
      x: ['Select the row', () => select(current)],
      o: ['Open it on a page of its own', open],
      '/': ['Filter', filtering.open],
    },
    signal,
  )

  renderTabs()
  renderBar()
  listen()
  list.focus({ preventScroll: true })
}
