// The words that conditions can use, to search and to insert.

import { get } from '../lib/api.js'
import { count, h, loaded } from '../lib/dom.js'

/** `declare` takes the words that the text in the editor declares. */
export function vocabulary(editor, signal) {
  let [builtIn, declared] = [[], []]
  const search = h('input', { type: 'search', 'aria-label': 'Search the names', placeholder: 'Search', oninput: show })
  const total = h('small', { role: 'status' })
  const list = h('ul', { id: 'words', tabindex: 0, 'aria-label': 'Names' })

  function show() {
    const terms = search.value.toLowerCase().split(' ')
    const found = [...editor.words.values()].filter(word =>
      terms.every(term => Object.values(word).join(' ').toLowerCase().includes(term)),
    )
    total.textContent = `${found.length} of ${count(editor.words.size, 'name')}`
    list.replaceChildren(
      ...found.map(({ name, kind, meaning }) => {
        const code = h('code', null, name)
        // Without a search, the Tab key would have to pass them all.
        const button = { class: 'plain', tabindex: search.value ? 0 : -1, onclick: () => editor.insert(name) }
        const title = editor.text.readOnly ? code : h('button', button, code)
        return h('li', null, title, ' ', h('small', null, kind), h('div', null, meaning))
      }),
    )
  }

  function update() {
    const lists = declared.filter(word => word.kind === 'list')
    editor.know([...declared.filter(word => !lists.includes(word)), ...builtIn, ...lists])
    show()
  }

  return {
    element: loaded(
      signal,
      () => get('/rules/vocabulary', {}, signal),
      ({ words }) => {
        builtIn = words
        update()
        return [h('p', { class: 'buttons' }, search, total), list]
      },
    ),
    declare(words = []) {
      if (JSON.stringify(words) === JSON.stringify(declared)) return
      declared = words
      update()
    },
  }
}
