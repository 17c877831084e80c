// @ts-check
// Tries a change of rules, a list or the model on the latest payments before it decides.

import { call } from './api.js'
import { count, h, number } from './dom.js'
import { ask, change, notify } from './messages.js'

/**
 * @typedef {{ stopped: number, blocked: number }} Decisions
 * @typedef {{ payments: number, today: Decisions, with_change: Decisions, drastic: boolean,
 *   not_tried: string[], warnings: { detail: string }[] }} Trial
 */

/** @param {Trial} trial */
const summary = ({ payments, today, with_change: changed }) =>
  payments
    ? `In a trial on the latest ${count(payments, 'payment')}, the change stops ${number(changed.stopped)} and blocks ` +
      `${number(changed.blocked)} of those. Without it the trial stops ${number(today.stopped)} and blocks ` +
      `${number(today.blocked)}.`
    : 'There are no payments yet to try it on.'

/**
 * Asks if the change is drastic or doubtful, or could not be tried. Resolves to what the trial has shown, or to null if the
 * person has cancelled.
 *
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<string | null>}
 */
export async function confirmByTrial(method, path, body) {
  /** @type {(title: string, lines: string[]) => Promise<boolean>} */
  const confirms = async (title, lines) => {
    const content = lines.map(line => h('p', null, line))
    return Boolean(await ask(title, content, [['yes', 'Change anyway', 'danger']]))
  }
  try {
    /** @type {Trial} */
    const trial = (await call(method, path, { body, query: { dry_run: true }, expected: [429, 503] })).data
    const text = summary(trial)
    const warnings = trial.warnings.map(({ detail }) => `Warning: ${detail}.`)
    if (trial.not_tried.length) {
      const names = trial.not_tried.join(', ')
      const advice = 'A backtest counts exactly.'
      warnings.push(`The trial has too little history for ${names}, so its numbers may be far off. ${advice}`)
    }
    if (!trial.drastic && !warnings.length) return text
    const title = trial.drastic ? 'This is a drastic change' : 'Is this what you mean?'
    return (await confirms(title, [text, ...warnings])) ? text : null
  } catch (error) {
    const problem = /** @type {Error & { status: number }} */ (error)
    // The change itself is refused in the same way, and its caller says why.
    if (problem.status >= 400 && problem.status < 500 && problem.status !== 429) return ''
    return (await confirms('The change could not be tried on the latest payments', [problem.message])) ? '' : null
  }
}

/**
 * As `change`, after a trial.
 *
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
export async function changeAfterTrial(method, path, body) {
  const result = await confirmByTrial(method, path, body)
  if (result === null) return null
  const answer = await change(method, path, body, {})
  if (answer) notify(`The change is in effect. ${result}`)
  return answer
}
