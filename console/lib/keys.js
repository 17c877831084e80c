// Keyboard shortcuts of a single letter. They can be turned off, for people who use speech input.

import { h } from './dom.js'
import { ask } from './messages.js'

const bound = new Map()
const isOff = () => localStorage.getItem('keys') === 'off'

/** Binds keys to [description, function] until the signal. */
export function bind(keys, signal) {
  for (const [key, action] of Object.entries(keys)) {
    bound.set(key, action)
    signal.addEventListener('abort', () => {
      if (bound.get(key) === action) bound.delete(key)
    })
  }
}

export async function showKeys() {
  const checkbox = h('input', { type: 'checkbox', checked: !isOff() })
  const rows = [...bound].map(([key, [description]]) =>
    h('div', null, h('dt', null, h('kbd', null, key)), h('dd', null, description)),
  )
  const answer = await ask(
    'Keyboard shortcuts',
    [h('dl', { class: 'keys' }, rows), h('label', null, checkbox, ' Use them')],
    [['save', 'Save']],
  )
  if (answer) localStorage.setItem('keys', checkbox.checked ? 'on' : 'off')
}

document.addEventListener('keydown', event => {
  if (event.ctrlKey || event.altKey || event.metaKey || isOff() || document.querySelector('dialog[open]')) return
  if (event.target.matches('input:not([type=checkbox]), textarea, select')) return
  const action = bound.get(event.key)
  // A key that is held down moves through the list, and decides nothing.
  if (!action || (event.repeat && !'jk'.includes(event.key))) return
  event.preventDefault()
  action[1]()
})
