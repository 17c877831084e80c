// Webhooks: whether they take alerts, a test, and another try for what was not delivered.

import { call, get, path } from '../lib/api.js'
import { count, facts, h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { ask, change, notify } from '../lib/messages.js'
import { session } from '../lib/session.js'

const eventNames = { alert: 'Alerts', label: 'Verdicts and labels', 'alert,label': 'Alerts, verdicts and labels' }
const chat = 'One Slack message for each case'

export function show(main, { signal }) {
  document.title = 'Webhooks · Redoubt'
  const list = loaded(
    signal,
    () => Promise.all([get('/webhooks', {}, signal), deliveries(signal)]),
    ([{ webhooks }, known]) =>
      webhooks.length
        ? webhooks.map(webhook => section(webhook, known?.get(webhook.name)))
        : h('section', { class: 'sheet' }, h('p', null, 'No webhooks yet. A webhook gets alerts, labels or both.')),
    10,
  )
  const field = (name, title, attributes) =>
    h('label', null, title, h('input', { name, required: true, autocomplete: 'off', ...attributes }))
  const choices = Object.entries({ ...eventNames, slack: chat }).map(([value, text]) => h('option', { value }, text))
  const secretField = field('secret', 'Secret, 16 characters or more', { type: 'password', minlength: 16 })
  // A chat checks no signature.
  const askForSecret = isNeeded => {
    secretField.hidden = !isNeeded
    secretField.control.disabled = !isNeeded
  }
  const create = h(
    'form',
    {
      'aria-label': 'New webhook',
      onreset: () => askForSecret(true),
      onsubmit: async event => {
        event.preventDefault()
        const { name, url, secret, events } = Object.fromEntries(new FormData(event.target))
        const options = { headers: { 'If-None-Match': '*' } }
        const webhook =
          events === 'slack'
            ? { url, format: 'slack', console_url: location.origin + location.pathname }
            : { url, secret, events: events.split(',') }
        if (await change('PUT', path`/webhooks/${name}`, webhook, options)) event.target.reset()
      },
    },
    field('name', 'Name', { pattern: '[a-z0-9_\\-]{1,48}' }),
    field('url', 'URL', { type: 'url' }),
    secretField,
    h(
      'label',
      null,
      'Events',
      h('select', { name: 'events', onchange: ({ target }) => askForSecret(target.value !== 'slack') }, choices),
    ),
    h('button', { type: 'submit' }, 'Create'),
  )
  main.append(
    h('h1', null, 'Webhooks'),
    h('div', { class: 'columns' }, h('div', null, list), h('div', null, sheet('New webhook', create))),
  )
}

/** The circuit and the waiting time of each webhook. Only the leader delivers, and only its metrics have them. */
async function deliveries(signal) {
  try {
    const { leader, node, members } = await get('/cluster', {}, signal)
    if (node !== leader && !session.local) return null
    const url = node === leader ? undefined : members.find(member => member.id === leader)?.url
    const { data } = await call('GET', '/metrics', { node: url, signal })
    const found = new Map()
    for (const [, key, name, value] of data.matchAll(
      /^redoubt_delivery_(circuit|oldest_seconds)\{channel="webhook:(.+)"\} (\S+)$/gm,
    )) {
      found.set(name, { ...found.get(name), [key]: Number(value) })
    }
    return found
  } catch {
    return null
  }
}

const circuits = ['takes alerts', 'is tried again', 'takes nothing: one alert at a time is tried']

function section(webhook, delivery) {
  const { name: id, url, enabled, events = ['alert'], filter = {} } = webhook
  const conditions = Object.entries(filter).map(([key, value]) => `${key}: ${[value].flat().join(', ')}`)
  const button = (text, action, say) =>
    h(
      'button',
      {
        id: `${action}-${id}`,
        type: 'button',
        onclick: async event => {
          event.target.disabled = true
          const data = await change('POST', path`/webhooks/${id}/` + action, action === 'replay' ? {} : undefined)
          if (data) notify([`${id}: `, say(data)], { isError: Boolean(data.reason) })
          event.target.disabled = false
        },
      },
      text,
    )
  const toggle = async () => {
    const text = enabled ? 'Its events wait until it is enabled again.' : 'It gets the events that have waited.'
    const title = `${enabled ? 'Disable' : 'Enable'} ${id}?`
    const isSure = await ask(title, h('p', null, text), [['yes', enabled ? 'Disable' : 'Enable']])
    if (isSure) await change('PUT', path`/webhooks/${id}`, { url, enabled: !enabled })
  }
  const remove = async () => {
    const text = h('p', null, 'It gets no more events. Its failed deliveries are deleted too.')
    if (await ask(`Delete ${id}?`, text, [['yes', 'Delete', 'danger']])) await change('DELETE', path`/webhooks/${id}`)
  }
  const { circuit, oldest_seconds } = delivery ?? {}
  return sheet(
    [id, enabled ? '' : ' (disabled)'],
    h('p', null, name(url)),
    facts(
      [
        'Disabled because',
        !enabled && webhook.changed_by === 'receiver:410' && h('strong', { class: 'bad' }, 'it answered 410 Gone'),
      ],
      ['Events', webhook.format === 'slack' ? chat : eventNames[events.join()]],
      ['Links go to', webhook.console_url && name(webhook.console_url)],
      ['Filter', conditions.length > 0 && name(conditions.join('; '))],
      [
        'Receiver',
        enabled && circuit !== undefined && (circuit ? h('strong', { class: 'bad' }, circuits[circuit]) : circuits[0]),
      ],
      ['Oldest event on its way', oldest_seconds > 0 && `${number(Math.round(oldest_seconds))} s`],
      ['Not delivered', webhook.failure_count ? h('strong', { class: 'bad' }, number(webhook.failure_count)) : '0'],
    ),
    h(
      'p',
      { class: 'buttons' },
      button('Send a test', 'test', answer =>
        answer.delivered ? `delivered within ${number(answer.duration_ms)} ms.` : answer.reason,
      ),
      webhook.failure_count > 0 &&
        button(
          'Deliver again',
          'replay',
          answer =>
            `${count(answer.delivered, 'event')} delivered, ${number(answer.left)} left. ${answer.reason ?? ''}`,
        ),
      h('button', { id: `toggle-${id}`, type: 'button', onclick: toggle }, enabled ? 'Disable' : 'Enable'),
      h('button', { id: `delete-${id}`, type: 'button', onclick: remove }, 'Delete'),
    ),
    webhook.failures.length
      ? table(
          'Failed deliveries',
          ['Time', 'Transaction', 'Attempts', 'Reason'],
          webhook.failures
            .slice(0, 20)
            .map(failure => [
              time(failure.failed_at),
              failure.id ? h('a', { href: `#/payments/${failure.id}` }, failure.id) : '–',
              number(failure.attempts),
              name(failure.reason),
            ]),
        )
      : '',
  )
}
