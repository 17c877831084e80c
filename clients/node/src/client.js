import { Cluster } from './cluster.js'
import { encode, queryString } from './encoding.js'
import { allowances, labels, outcomes, payments } from './payments.js'

export class Client {
  #cluster

  /** @param {import('../types/index.js').ClientOptions} options */
  constructor(options = {}) {
    this.#cluster = new Cluster(options)
    this.payments = payments(this.#cluster)
    this.outcomes = outcomes(this.#cluster)
    this.labels = labels(this.#cluster)
    this.allowances = allowances(this.#cluster)
  }

  /**
   * @param {import('../types/index.js').Method} method
   * @param {string} path
   * @param {import('../types/index.js').RequestOptions} options
   * @returns {Promise<unknown>}
   */
  async request(method, path, { query = {}, json, confirm, ...limits } = {}) {
    if (!['GET', 'POST', 'PUT', 'DELETE'].includes(method) || (method === 'GET' && json !== undefined)) {
      throw new TypeError('the method must be GET without json, POST, PUT or DELETE')
    }
    if (!/^\/[!-~]*$/.test(path) || path.includes('?')) {
      throw new TypeError(`the path must begin with /, be percent-encoded and have no query, unlike '${path}'`)
    }
    /** @type {import('./call.js').Request} */
    const request = {
      method,
      path: path + queryString(query),
      body: encode(json),
      effect: method === 'GET' ? 'none' : 'each time',
      isConfirmed: confirm === true,
      read: content => content,
    }
    return this.#cluster.call(request, limits)
  }

  close() {
    this.#cluster.closeIdle()
  }
}
