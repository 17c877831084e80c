// A field for rules. People write into a transparent textarea, and see a coloured copy that lies behind it.

import { complete } from './completion.js'
import { h } from './dom.js'

const tokens = /((?<!\S)#.*|"[^"]*"|(?<!\w)'[^']*'|\w+:(?!\S)|\w[\w.]*)/

function coloured(line, words) {
  let isProse = false
  return line.split(tokens).map((part, i) => {
    if (i % 2 === 0) return part
    let kind = /^[\d"']/.test(part) ? 'value' : words.get(part)?.kind
    if (part[0] === '#') kind = 'comment'
    else if (part.endsWith(':') && (!isProse || /^[\s-]*\{/.test(line))) {
      kind = 'key'
      isProse = /^(id|description|reason):/.test(part)
    } else if (isProse) return part
    return kind ? h('span', { 'data-kind': kind }, part) : part
  })
}

/** `isCondition`: it holds one condition instead of whole rules, and Enter sends its form. */
export function createEditor(value, readonly, { isCondition = false } = {}) {
  const copy = h('div', { class: 'copy', 'aria-hidden': 'true' })
  const plain = { spellcheck: 'false', autocapitalize: 'off' }
  const naming = isCondition ? { id: 'when', required: true } : { id: 'rules', 'aria-label': 'Rules' }
  const text = h('textarea', { ...naming, ...plain, readonly })
  let lines = []
  const follow = () => {
    copy.scrollTop = text.scrollTop
  }

  /** Only the lines that have changed. */
  function paint() {
    const now = text.value.split('\n')
    const most = Math.min(now.length, lines.length)
    let [start, end] = [0, 0]
    while (start < most && now[start] === lines[start]) start++
    while (start + end < most && now.at(-1 - end) === lines.at(-1 - end)) end++
    const rows = [...copy.children]
    for (const row of rows.slice(start, rows.length - end)) row.remove()
    for (const line of now.slice(start, now.length - end)) {
      copy.insertBefore(h('div', null, coloured(line, editor.words)), rows[rows.length - end] ?? null)
    }
    lines = now
    follow()
  }

  const editor = {
    text,
    isCondition,
    element: h('div', { class: isCondition ? 'editor condition' : 'editor' }, copy, text),
    words: new Map(),
    know(words) {
      editor.words = new Map(words.map(word => [word.name, word]))
      lines = []
      paint()
    },
    mark(errors) {
      for (const row of copy.querySelectorAll('.wrong')) row.className = ''
      for (const { line } of errors) copy.children[line - 1]?.classList.add('wrong')
    },
    goTo({ line, column = 1 }, margin = 72) {
      const place = lines.slice(0, line - 1).reduce((sum, { length }) => sum + length + 1, column - 1)
      text.setSelectionRange(place, place)
      text.scrollTop = (copy.children[line - 1] ?? copy.lastChild).offsetTop - margin
      follow()
    },
    /** At the rules: the tables before them are long. */
    open(value) {
      text.value = value
      paint()
      editor.goTo({ line: lines.findIndex(line => line.startsWith('rules:')) + 1 || 1 }, 0)
    },
    insert(word) {
      text.focus()
      // Unlike a new value, this can be undone.
      document.execCommand('insertText', false, word)
    },
    /** Where the cursor is in the window. */
    cursor() {
      const before = text.value.slice(0, text.selectionStart).split('\n')
      const row = copy.children[before.length - 1]
      const parts = document.createTreeWalker(row, NodeFilter.SHOW_TEXT)
      let rest = before.at(-1).length
      while (parts.nextNode() && rest > parts.currentNode.length) rest -= parts.currentNode.length
      const range = new Range()
      range.setStart(parts.currentNode, rest)
      return range.getBoundingClientRect()
    },
  }
  text.value = value
  text.onscroll = follow
  text.addEventListener('input', paint)
  if (!readonly) complete(editor)
  if (isCondition) {
    text.addEventListener('keydown', event => {
      if (event.key !== 'Enter' || event.defaultPrevented || event.isComposing) return
      event.preventDefault()
      text.form.requestSubmit()
    })
    return editor
  }
  // It can scroll only once it is on the page.
  const placed = new ResizeObserver(() => {
    placed.disconnect()
    editor.open(text.value)
  })
  placed.observe(text)
  return editor
}
