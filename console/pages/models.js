// The models, how well they do, and which one decides.

import { get, path } from '../lib/api.js'
import { count, date, facts, fold, h, loaded, name, number, percent, sheet, table, time } from '../lib/dom.js'
import { healthFacts, healthTables, trainingNews } from '../lib/health.js'
import { ask, change } from '../lib/messages.js'
import { isSupervisor } from '../lib/session.js'
import { changeAfterTrial } from '../lib/trial.js'

const known = (value, write) => (value === undefined ? '–' : write(value))
const drift = psi => (psi > 0.25 ? h('strong', { class: 'bad' }, psi.toFixed(2)) : psi.toFixed(2))

const ships = model => model.name === 'default'
const title = model => (ships(model) ? 'the model that comes with Redoubt' : name(model.name))
const trained = model => (ships(model) ? 'not on your payments' : date(model.created_at))

function share(value, found, all) {
  const counts = `${number(found)} of ${number(all)}`
  // A percentage of a few would look surer than it is.
  return all < 20 ? counts : `${percent(value)} (${counts})`
}

function precision({ report: { precision, true_positives: found } = {} }) {
  if (precision === undefined) return 'not known yet'
  // It also counts payments without a label, which are not among the false positives.
  return found ? share(precision, found, Math.round(found / precision)) : 'no known fraud yet'
}

function recall({ report: { recall, true_positives: found, false_negatives: missed } = {} }) {
  return recall === undefined ? 'no labels yet' : share(recall, found, found + missed)
}

function training({ training: step, next_training: next }) {
  const text = next ?? step?.detail ?? 'nothing is known yet'
  const [, value, max] = text.match(/^(\d+) .* needs (\d+)$/) ?? []
  return [
    !next && step?.failed && h('p', { class: 'bad' }, 'The last one failed.'),
    h('p', null, text[0].toUpperCase(), text.slice(1), '.'),
    max && h('meter', { min: 0, max, value, 'aria-label': 'Progress to the next training' }),
    !next && step && h('p', { class: 'quiet' }, 'As of ', time(step.time)),
  ]
}

const inUse = ({ models }) => ['active', 'shadow'].flatMap(state => models.filter(model => model.state === state))

/** What the active model and the one in shadow have shown. */
function results(all) {
  const used = inUse(all)
  if (!used.some(model => model.state === 'active')) used.unshift(null)
  const parts = used.map(model =>
    model
      ? [
          h('h3', null, model.state === 'active' ? 'Active: ' : 'In shadow: ', title(model)),
          facts(
            ['Precision', precision(model)],
            ['Recall', recall(model)],
            ...(model.health ? healthFacts(model.health) : [['Drift', known(model.report?.psi, drift)]]),
            ['Payments scored', known(model.report?.scored, number)],
            ['Trained', trained(model), !ships(model) && `, on ${count(model.frauds, 'fraud')}`],
          ),
        ]
      : h('p', null, 'No model is active: the rules decide alone.'),
  )
  return [trainingNews(all), parts]
}

export function show(main, { signal }) {
  document.title = 'Models · Redoubt'
  main.append(
    h('h1', null, 'Models'),
    loaded(signal, () => get('/models', {}, signal), content, 60),
  )
}

const content = all =>
  h(
    'div',
    { class: 'columns' },
    h(
      'div',
      null,
      sheet(
        'In use',
        results(all),
        h(
          'p',
          { class: 'quiet' },
          'Precision: the share of frauds among the flagged payments that have a label or went through. ',
          'Flagged is review or block, and a payment without a chargeback counts as good. ',
          'Recall: the share of the labelled frauds that it found. ',
          'Drift: how much its scores have shifted; above 0.25 is a lot.',
        ),
        isSupervisor() && all.active && rollBack(all),
      ),
      sheet(
        'All models',
        all.models.length
          ? list(all.models)
          : h('p', null, 'None yet. ', h('code', null, 'redoubt train'), ' makes one.'),
      ),
      inUse(all).map(
        model =>
          model.health &&
          h('section', { class: 'sheet' }, fold(`Health of the ${model.state} model`, healthTables(model))),
      ),
    ),
    h('div', null, sheet('Next training', training(all)), sheet('History', history(all))),
  )

function list(models) {
  const button = (text, title, detail, method, place) =>
    h(
      'button',
      {
        type: 'button',
        onclick: async () => {
          const isSure = await ask(title, h('p', null, detail), [['yes', text, text === 'Delete' ? 'danger' : 'main']])
          if (isSure) await (text === 'Activate' ? changeAfterTrial : change)(method, place)
        },
      },
      text,
    )
  const actions = ({ id, name, state }) => [
    state !== 'active' &&
      button(
        'Activate',
        `Activate ${name}?`,
        'It decides on every payment from now on.',
        'POST',
        path`/models/${id}/activate`,
      ),
    state === 'stored' &&
      button(
        'Shadow',
        `Run ${name} in shadow?`,
        'It scores every payment beside the active model, and decides nothing.',
        'POST',
        path`/models/${id}/shadow`,
      ),
    state === 'shadow' &&
      button('End shadow', `End the shadow of ${name}?`, 'Its results so far stay.', 'DELETE', '/models/shadow'),
    state === 'stored' &&
      button('Delete', `Delete ${name}?`, 'It is deleted on every node.', 'DELETE', path`/models/${id}`),
  ]
  return table(
    'All models',
    ['Model', 'State', 'Trained', 'Precision', 'Recall', 'Drift', isSupervisor() && ''],
    models.map(model => [
      [name(model.name), ' ', h('small', null, model.id)],
      model.state === 'active' ? h('b', null, 'active') : model.state,
      trained(model),
      precision(model),
      recall(model),
      known(model.report?.psi, drift),
      h('span', { class: 'buttons' }, actions(model)),
    ]),
  )
}

function rollBack({ models, previous }) {
  const before = models.find(model => model.id === previous)
  const target = before ? `the model ${before.name}` : 'the rules alone'
  const onclick = async () => {
    const detail = h('p', null, 'It decides on every payment from then on.')
    const isSure = await ask(`Return to ${target}?`, before ? detail : '', [['yes', 'Roll back', 'danger']])
    if (isSure) await changeAfterTrial('POST', '/models/rollback')
  }
  return h('p', null, h('button', { type: 'button', onclick }, `Roll back to ${target}`))
}

const history = ({ history, models }) =>
  history.length
    ? table(
        'History',
        ['Time', 'Role', 'Model', 'By'],
        history.map(change => [
          time(change.time),
          `${change.role}${change.rollback ? ' (rolled back)' : ''}`,
          name(models.find(model => model.id === change.model)?.name ?? change.model ?? 'none'),
          name(change.author),
        ]),
      )
    : h('p', null, 'No changes yet.')
