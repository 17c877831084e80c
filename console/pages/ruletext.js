// The text of the rules, checked while it is written, and compared with the active one and earlier versions.

import { call, get } from '../lib/api.js'
import { backtest } from './backtest.js'
import { counters } from './counters.js'
import { differences } from '../lib/diff.js'
import { count, fold, h, loaded, name, number, sheet, table, time } from '../lib/dom.js'
import { createEditor } from '../lib/editor.js'
import { button, hint } from '../lib/forms.js'
import { ask, notify } from '../lib/messages.js'
import { activeRules, rulesTitle, saveRules } from '../lib/ruleset.js'
import { isSupervisor } from '../lib/session.js'
import { vocabulary } from './vocabulary.js'

/** The text that somebody was writing when they left the page, and the version it is based on. */
let draft = null

export function show(main, { signal }) {
  document.title = 'Rules · Redoubt'
  const box = h('div')
  const render = () =>
    box.replaceChildren(
      loaded(
        signal,
        () => Promise.all([activeRules(signal), get('/rules/history', {}, signal)]),
        ([rules, { versions }]) => content(rules, versions, signal, render),
      ),
    )
  main.append(rulesTitle('text'), box)
  render()
}

function content(active, versions, signal, render) {
  const editor = createEditor(draft?.version === active.version ? draft.text : active.rules, !isSupervisor())
  const { text } = editor
  const names = vocabulary(editor, signal)
  const outdated = draft?.version !== active.version && draft?.text !== active.rules && draft
  const result = h('div', { id: 'check', role: 'status' })
  const findings = h('div', { id: 'warnings', role: 'status' })
  let removal = ''
  const comment = h('input', {
    id: 'comment',
    'aria-label': 'Comment',
    placeholder: 'What changes, and why',
    maxlength: 512,
  })
  const base = h(
    'select',
    { id: 'base', 'aria-label': 'Compare with', onchange: () => compare().catch(fail) },
    versions.map(version => h('option', { value: version.version, selected: version.active }, title(version))),
  )
  const changes = h('div')
  const save = h(
    'button',
    { id: 'activate', type: 'button', class: 'main', disabled: true, onclick: activate },
    'Activate',
  )
  const trial = h('div', { id: 'backtest' })
  const trialSheet = Object.assign(sheet('Backtest', trial), { hidden: true })
  const tryIt = h('button', { id: 'try', type: 'button', onclick: runBacktest }, 'Try on past payments')
  const texts = new Map([[active.version, active.rules]])
  const fail = problem => signal.aborted || notify(problem.message, { isError: true })
  const keep = () => {
    draft = text.value === active.rules ? null : { version: active.version, text: text.value }
  }

  let turn = 0
  async function check() {
    const own = ++turn
    let errors = []
    let message
    let valid = {}
    try {
      const { data } = await call('POST', '/rules/validate', {
        body: text.value,
        headers: { 'Content-Type': 'application/yaml' },
        signal,
      })
      if (own === turn) names.declare(data.declared)
      valid = data
      message = `Valid: ${count(data.rules, 'rule')}, ${number(data.shadow)} in shadow.`
    } catch (problem) {
      if (signal.aborted) return
      errors = problem.errors.length ? problem.errors : [{ detail: problem.message }]
    }
    if (own !== turn) return
    editor.mark(errors)
    removal = valid.removed_rules?.length ? `This text removes: ${valid.removed_rules.join(', ')}.` : ''
    findings.replaceChildren(...(valid.warnings ?? []).map(warning), removal && h('p', null, removal))
    result.replaceChildren(
      ...(errors.length
        ? errors.map(error =>
            h(
              'p',
              { class: 'problem' },
              error.line
                ? h(
                    'button',
                    { type: 'button', onclick: () => goTo(error) },
                    `Line ${error.line}, column ${error.column ?? 1}`,
                  )
                : '',
              ' ',
              error.detail,
            ),
          )
        : [message]),
    )
    save.disabled = errors.length > 0 || text.value === active.rules
    await compare()
  }

  function warning(place) {
    const link = button(`Line ${place.line}`, () => goTo(place))
    return h('p', null, link, ' ', h('strong', null, 'Warning: '), place.detail)
  }

  async function textOf(version) {
    if (!texts.has(version)) texts.set(version, (await get('/rules', { version }, signal)).rules)
    return texts.get(version)
  }

  async function compare() {
    const before = await textOf(Number(base.value))
    changes.replaceChildren(...(differences(before, text.value) ?? [h('p', null, 'The text is the same.')]))
  }

  function goTo(place) {
    text.focus()
    editor.goTo(place)
  }

  let timer
  text.oninput = () => {
    save.disabled = true
    turn++
    keep()
    clearTimeout(timer)
    timer = setTimeout(() => check().catch(fail), 300)
  }

  async function runBacktest() {
    tryIt.disabled = true
    trialSheet.hidden = false
    trialSheet.scrollIntoView({ block: 'center' })
    await backtest(() => text.value, trial, signal)
    if (document.activeElement !== text) trialSheet.scrollIntoView({ block: 'nearest' })
    tryIt.disabled = false
  }

  async function activate() {
    const detail = [h('p', null, 'They decide on every payment from now on.'), differences(active.rules, text.value)]
    if (removal) detail.unshift(h('p', null, removal))
    if (!(await ask('Activate these rules?', detail, [['yes', 'Activate']]))) return
    if (!(await saveRules(active, text.value, comment.value))) return
    draft = null
    render()
  }

  async function edit({ version, text: own }) {
    const isChanged = ![...texts.values()].includes(text.value)
    if (isChanged && !(await ask('Drop your changes?', '', [['yes', 'Drop them', 'danger']]))) return
    try {
      editor.open(own ?? (await textOf(version)))
      keep()
      text.scrollIntoView({ block: 'center' })
      await check()
    } catch (problem) {
      fail(problem)
    }
  }

  check().catch(fail)
  const current = versions.find(version => version.active)
  return [
    h(
      'p',
      { class: 'lead' },
      active.version
        ? [
            `Version ${active.version} decides since `,
            time(current.created_at),
            ', by ',
            name(active.author),
            active.comment && [': ', name(active.comment)],
            '.',
          ]
        : 'The standard rules decide.',
    ),
    h(
      'div',
      { class: 'columns' },
      h(
        'div',
        null,
        h(
          'section',
          { class: 'sheet' },
          outdated &&
            hint(
              'The rules changed while you wrote. ',
              button('Show my draft', () => edit(outdated)),
            ),
          editor.element,
          result,
          findings,
          isSupervisor() && hint('Ctrl+Space offers names in a condition, Enter takes one. Scroll up for the lists.'),
        ),
        trialSheet,
        h('section', { class: 'sheet' }, fold('Counters', counters(signal))),
      ),
      h(
        'div',
        null,
        sheet(
          'Changes',
          h('p', { class: 'buttons' }, 'Compared with', base),
          changes,
          isSupervisor() && [comment, h('p', { class: 'buttons' }, save, tryIt)],
        ),
        sheet('Features, fields and counters', names.element),
        sheet(
          'Versions',
          table(
            'Versions',
            ['Version', 'Made', 'Comment', ''],
            versions.map(version => [
              `${version.version}${version.active ? ' (active)' : ''}`,
              [version.created_at && time(version.created_at), h('div', { class: 'quiet' }, name(version.author))],
              name(version.comment),
              h('button', { type: 'button', onclick: () => edit(version) }, 'Show'),
            ]),
          ),
        ),
      ),
    ),
  ]
}

const title = ({ version, active, comment }) =>
  `${version === 0 ? 'the standard rules' : `version ${version}`}${active ? ', active' : ''}${comment ? `: ${comment.slice(0, 40)}` : ''}`
