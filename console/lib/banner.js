// @ts-check
// The problems of the cluster's status, above every page.

/** @typedef {{ detail: string, next_step?: string, ends_protection?: boolean }} Problem */

import { get } from './api.js'
import { h } from './dom.js'

const seconds = 20

/**
 * Every second part of a step is a command, between backticks.
 *
 * @param {Problem} problem
 */
export const nextStep = ({ next_step = '' }) =>
  next_step.split('`').map((part, index) => (index % 2 ? h('code', null, part) : part))

/**
 * One line with the worst problem, which opens to all of them and their next steps.
 *
 * @param {Problem[]} problems
 * @param {boolean} isOpen
 */
function banner(problems, isOpen) {
  const [worst, ...others] = problems
  /** @param {Problem} problem */
  const item = problem => h('li', null, h('span', { class: 'sentence' }, `${problem.detail}.`), ' ', nextStep(problem))
  return h(
    'details',
    { class: worst.ends_protection ? 'grave' : null, open: isOpen },
    h(
      'summary',
      null,
      h('strong', null, worst.ends_protection ? 'Not protected: ' : 'Needs attention: '),
      worst.detail,
      others.length > 0 && `, and ${others.length} more`,
    ),
    h('ul', null, problems.map(item)),
  )
}

/** @param {HTMLElement} box */
export function watchStatus(box) {
  let shown = '[]'
  let isLoading = false
  async function load() {
    if (isLoading || document.hidden) return
    isLoading = true
    try {
      const { node, cluster_problems: shared = [], problems: own = [] } = await get('/cluster')
      /** @type {Problem[]} */
      const problems = [
        ...shared,
        ...own.map((/** @type {Problem} */ one) => ({ ...one, detail: `node ${node}: ${one.detail}` })),
      ]
      show(problems.sort((a, b) => Number(Boolean(b.ends_protection)) - Number(Boolean(a.ends_protection))))
    } catch (problem) {
      show([{ detail: `the status can't be read (${/** @type {Error} */ (problem).message})` }])
    }
    isLoading = false
  }

  /** @param {Problem[]} problems */
  function show(problems) {
    if (JSON.stringify(problems) === shown) return
    shown = JSON.stringify(problems)
    box.hidden = !problems.length
    box.replaceChildren(problems.length ? banner(problems, Boolean(box.querySelector('[open]'))) : '')
  }
  for (const event of ['changed', 'visibilitychange']) document.addEventListener(event, load)
  setInterval(load, 1000 * seconds)
  return load()
}
