// @ts-check
// Reads, edits and saves the text of the rules. The table, the form and the editor all change this one text.

import { call, get } from './api.js'
import { h } from './dom.js'
import { notify, waitsForApproval } from './messages.js'
import { callWithConfirmation, trialResult } from './trial.js'

/**
 * @param {AbortSignal} signal
 * @returns {Promise<RuleVersion>}
 */
export const activeRules = signal => get('/rules', { consistency: 'linearizable' }, signal)

/**
 * The checked text with one rule added or changed. Throws the faults.
 *
 * @param {RuleVersion} active
 * @param {{ id: string } & Record<string, string | string[]>} edit
 * @param {AbortSignal} signal
 * @returns {Promise<{ text: string, warnings?: { detail: string }[] }>}
 */
export const withEdit = async (active, edit, signal) =>
  (await call('POST', '/rules/validate', { body: { rules: active.rules, edit }, signal })).data

/**
 * Saves the rules, and shows the result of their trial. True if the text is active now.
 *
 * @param {RuleVersion} active The version that the text is based on.
 * @param {string} text
 * @param {string} comment
 */
export async function saveRules(active, text, comment) {
  const body = { rules: text, comment: comment || null }
  const headers = { 'If-Match': `"${active.version}"` }
  try {
    const answer = await callWithConfirmation('PUT', '/rules', { body, headers })
    if (!answer || waitsForApproval(answer)) return false
    notify(`The rules are active on every node. ${trialResult(answer.data)}`)
    return true
  } catch (error) {
    const problem = /** @type {Error & { status: number }} */ (error)
    const isChanged = problem.status === 412
    const advice = 'Somebody else has changed the rules. Copy what you wrote, then load the page again.'
    notify(isChanged ? advice : problem.message, { isError: true })
    return false
  }
}

/**
 * @param {'table' | 'text'} current
 * @param {Node | false} [action]
 */
export const rulesTitle = (current, action) =>
  h(
    'div',
    { class: 'title' },
    h('h1', null, 'Rules'),
    h(
      'nav',
      { class: 'tabs', 'aria-label': 'Views of the rules' },
      h('a', { href: '#/rules', 'aria-current': current === 'table' && 'page' }, 'Table'),
      h('a', { href: '#/rules/text', 'aria-current': current === 'text' && 'page' }, 'YAML'),
    ),
    action,
  )
