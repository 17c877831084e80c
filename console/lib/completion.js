// Offers the words that fit while somebody writes a condition.

import { h } from './dom.js'

const rows = 6
const expressions = ['when', 'by', 'where', 'sum', 'distinct', 'last', 'reset']

/** Whether the text ends within an expression, which may go on over lines that are indented further than its key. */
function isInExpression(text) {
  const lines = text.replace(/^\s*#.*\n/gm, '').split('\n')
  if (/#|"/.test(lines.at(-1).replace(/: "(?=[^"]*$)|"[^"]*"/g, ''))) return false
  const place = lines.findLastIndex(line => /\w:( |$)/.test(line))
  const key = lines[place]?.match(/\b(\w+):(?!\S)(?!.*\w: )/)
  return expressions.includes(key?.[1]) && (place === lines.length - 1 || lines.at(-1).search(/\S|$/) > key.index)
}

/** The beginning of a word at the end of the text, and the words for it, the best first. */
export function candidates(text, words, isAsked) {
  const [, list, typed] = text.slice(-200).match(/(\blist +)?([\w.]*)$/)
  if (!(isAsked || list || /^[a-z]./.test(typed)) || !isInExpression(text)) return [typed, []]
  const rank = ({ name }) => (name === typed ? 0 : name.startsWith(typed) ? 1 : 2)
  const found = words.filter(({ name, kind }) => name.includes(typed) && (kind === 'list') === Boolean(list))
  return [typed, found.sort((a, b) => rank(a) - rank(b))]
}

export function complete(editor) {
  const { text, element } = editor
  const list = h('ul', { id: 'completions', role: 'listbox', 'aria-label': 'Completions', hidden: true })
  let [typed, found, current] = ['', [], 0]

  function close() {
    list.hidden = true
    text.removeAttribute('aria-activedescendant')
  }

  function accept({ name, kind }) {
    const end = text.selectionStart
    text.setSelectionRange(end - typed.length, end + text.value.slice(end).search(/[^\w.]|$/))
    editor.insert(kind === 'function' && text.value[text.selectionEnd] !== '(' ? `${name}(` : name)
    close()
  }

  function place() {
    if (list.hidden) return
    const [at, box] = [editor.cursor(), element.getBoundingClientRect()]
    if (at.bottom < box.top || at.top > box.bottom + 20) return close()
    const isLow = !editor.isCondition && at.top > box.top + box.height / 2
    list.style.top = `${(isLow ? at.top - list.offsetHeight - 2 : at.bottom + 2) - box.top}px`
    list.style.left = `clamp(0px, ${at.left - box.left}px, 100% - ${list.offsetWidth}px)`
  }

  function show(index) {
    if (!found.length) return close()
    current = (index + found.length) % found.length
    const first = current - (current % rows)
    const option = (word, i) =>
      h(
        'li',
        { id: `word-${i}`, role: 'option', 'aria-selected': `${i === current}`, onclick: () => accept(word) },
        h('code', null, word.name),
        ' ',
        h('small', null, word.meaning),
      )
    list.replaceChildren(...found.slice(first, first + rows).map((word, i) => option(word, first + i)))
    list.dataset.place = `${current + 1} of ${found.length}`
    list.hidden = false
    text.setAttribute('aria-activedescendant', `word-${current}`)
    place()
  }

  function offer(isAsked) {
    const before = (editor.isCondition ? 'when: ' : '') + text.value.slice(0, text.selectionStart)
    ;[typed, found] = candidates(before, [...editor.words.values()], isAsked)
    show(0)
  }

  text.onkeydown = event => {
    const { key } = event
    if (key === ' ' && event.ctrlKey) offer(true)
    else if (list.hidden || event.isComposing) return
    else if (key === 'ArrowDown' || key === 'ArrowUp') show(current + (key === 'ArrowUp' ? -1 : 1))
    else if (['Enter', 'Tab'].includes(key) && found[current].name !== typed) accept(found[current])
    else return close()
    event.preventDefault()
  }
  text.onblur = text.onmousedown = close
  // The text keeps the focus.
  list.onmousedown = event => event.preventDefault()
  text.addEventListener('input', () => offer(false))
  text.addEventListener('scroll', place)
  text.setAttribute('aria-autocomplete', 'list')
  text.setAttribute('aria-controls', list.id)
  element.append(list)
}
