// The counters of the rules and models in use, and whether they lack events.

import { get } from '../lib/api.js'
import { duration, h, loaded, name, table, time } from '../lib/dom.js'

export const counters = signal => loaded(signal, () => get('/counters', {}, signal), content, 10)

function state({ filling, exact, missing_through }) {
  if (filling) return 'reading past payments'
  if (exact) return 'complete'
  return h('strong', { class: 'bad' }, 'may lack events', missing_through && [' up to ', time(missing_through)])
}

function purpose({ built_in, only_for_models, models }) {
  if (only_for_models) return h('small', null, ` for model ${models.join(' and ')}`)
  return built_in && h('small', null, ' built in')
}

const content = ({ counters }) =>
  counters.length
    ? table(
        'Counters',
        ['Counter', 'Window', 'State'],
        counters.map(counter => [
          [name(counter.name), purpose(counter)],
          duration(counter.window_seconds),
          state(counter),
        ]),
      )
    : h('p', null, 'The active rules have no counters.')
