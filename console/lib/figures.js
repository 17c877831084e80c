// @ts-check
// The report's figures of the last three months, for pages that show them beside other things.

/**
 * @typedef {object} Figures
 * @property {Total} attempts
 * @property {Total} losses
 * @property {Total} stopped
 * @property {Total} [stopped_good]
 * @property {number} [precision]
 * @property {number} [chargeback_rate]
 *
 * @typedef {{ currency: string, total: { figures: Figures, rules: { id: string, figures: Figures }[] } }} Report
 */

import { call } from './api.js'
import { amount } from './dom.js'
import { monthAfter, monthName } from './months.js'

/**
 * Without a `report`, `problem` says why: a node may still be counting.
 *
 * @param {AbortSignal} signal
 * @returns {Promise<{ since: string, report?: Report, problem?: string }>}
 */
export async function recentFigures(signal) {
  const from = monthAfter(new Date().toISOString().slice(0, 7), -2)
  const since = monthName(from)
  try {
    return { since, report: (await call('GET', '/report', { query: { from }, signal, expected: [503] })).data }
  } catch (problem) {
    return { since, problem: /** @type {Error} */ (problem).message }
  }
}

/**
 * Without the decimals of a large sum.
 *
 * @param {Total | undefined} total
 * @param {string} currency
 */
export function roughly(total, currency) {
  if (!total) return '–'
  return amount({ amount: Number(total.amount) < 1000 ? total.amount : Number(total.amount).toFixed(0), currency })
}
