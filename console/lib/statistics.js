// What became of the alerts of the last days, by rule and by analyst.

import { get } from './api.js'
import { isRule } from './payments.js'

export const days = 30

let known
let end = 0

/** As it was at most a minute ago. */
export function statistics() {
  if (Date.now() > end) {
    end = Date.now() + 60_000
    known = get('/alerts/statistics', { days, decision: 'review' }).then(all => ({
      ...all,
      rules: all.rules.filter(({ rule }) => isRule(rule)),
    }))
    known.catch(() => {
      end = 0
    })
  }
  return known
}
