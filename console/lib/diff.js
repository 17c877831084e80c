// What differs between two texts, line by line.

import { count, h } from './dom.js'

/** Above this many pairs of lines the middle of the texts counts as replaced. */
const maximumPairs = 4_000_000
const context = 2

/** [kind, line] of each line, where kind is "same", "old" or "new". */
export function compare(before, after) {
  const [old, now] = [before.split('\n'), after.split('\n')]
  let start = 0
  while (start < old.length && start < now.length && old[start] === now[start]) start++
  let end = 0
  while (end < old.length - start && end < now.length - start && old.at(-1 - end) === now.at(-1 - end)) end++
  const [a, b] = [old.slice(start, old.length - end), now.slice(start, now.length - end)]

  // lengths[i][j]: the most lines that a from i on and b from j on have in common.
  const isLarge = a.length * b.length > maximumPairs
  const lengths = isLarge ? [] : Array.from({ length: a.length + 1 }, () => new Uint32Array(b.length + 1))
  for (let i = a.length - 1; i >= 0 && !isLarge; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      lengths[i][j] = a[i] === b[j] ? lengths[i + 1][j + 1] + 1 : Math.max(lengths[i + 1][j], lengths[i][j + 1])
    }
  }
  const lines = old.slice(0, start).map(line => ['same', line])
  let [i, j] = [0, 0]
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j] && !isLarge) {
      lines.push(['same', a[i]])
      i++
      j++
    } else if (i < a.length && (j === b.length || isLarge || lengths[i + 1][j] >= lengths[i][j + 1])) {
      lines.push(['old', a[i++]])
    } else lines.push(['new', b[j++]])
  }
  return lines.concat(old.slice(old.length - end).map(line => ['same', line]))
}

const signs = { same: ['span', '  '], old: ['del', '− '], new: ['ins', '+ '] }

/** The lines that differ, with those around them; null if there are none. */
export function differences(before, after) {
  const lines = compare(before, after)
  const changed = lines.flatMap(([kind], i) => (kind === 'same' ? [] : [i]))
  if (!changed.length) return null
  const shown = new Set(changed.flatMap(i => Array.from({ length: 2 * context + 1 }, (_, j) => i + j - context)))
  const of = kind => lines.filter(line => line[0] === kind).length
  let last = -1
  const rows = lines.flatMap(([kind, line], i) => {
    if (!shown.has(i)) return []
    const gap = i > last + 1 ? [h('span', { class: 'gap' }, '⋯\n')] : []
    last = i
    const [tag, sign] = signs[kind]
    return [...gap, h(tag, null, `${sign}${line}\n`)]
  })
  return [
    h('p', { class: 'quiet' }, `${count(of('new'), 'line')} added, ${count(of('old'), 'line')} removed`),
    h('pre', { class: 'diff', tabindex: 0, 'aria-label': 'Differences' }, rows),
  ]
}
