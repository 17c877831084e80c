// One call: attempts at one node after the other, until one answers or the time is over.
//
// Each node has a time at which it is due. A failure postpones that node, so the next one is tried at once, and only a
// second round waits. All attempts send the same bytes, whose id or key lets the cluster recognise a repetition. The call
// remembers whether any attempt may have arrived, because its error must say whether it can have had an effect.

import { setTimeout as sleep } from 'node:timers/promises'
import { debuglog } from 'node:util'
import { contentOf, errorOf, retryAfterMs } from './answers.js'
import { ConfigurationError, OutcomeUnknownError, RateLimitError, UnavailableError } from './errors.js'
import { TransportError } from './node.js'

/**
 * @typedef {object} Request
 * @property {string} method
 * @property {string} path
 * @property {'none' | 'once' | 'each time'} effect What it changes if it arrives several times.
 * @property {(content: any) => any} read If it throws, the attempt has failed.
 * @property {string} [body]
 * @property {string} [idempotencyKey]
 * @property {boolean} [waitsForDecision]
 * @property {boolean} [isIngest]
 * @property {boolean} [isConfirmed]
 */

/**
 * @typedef {object} Failure
 * @property {Error} error
 * @property {boolean} mayHaveArrived
 * @property {boolean} [isFinal]
 * @property {boolean} [isUntrusted]
 * @property {boolean} [isRateLimit]
 * @property {number} [retryAfterMs]
 */

/** @typedef {{node: import('./node.js').Node, due: number, attempts: number, failure?: Failure}} Candidate */

const log = debuglog('redoubt')

/**
 * Doubles from 50 ms to two seconds, less up to half at random.
 * @param {number} attempts
 */
function pauseMs(attempts) {
  return Math.min(25 * 2 ** attempts, 2000) * (1 - Math.random() / 2)
}

export class Call {
  #request
  #routing
  #token
  #limits
  #deadline
  /** @type {Candidate[]} */
  #candidates = []
  #mayHaveEffect = false

  /**
   * The call's time runs from here.
   * @param {Request} request
   * @param {import('./routing.js').Routing} routing
   * @param {() => string} token
   * @param {Required<import('../types/index.js').TimeLimits>} limits
   */
  constructor(request, routing, token, limits) {
    this.#request = request
    this.#routing = routing
    this.#token = token
    this.#limits = limits
    this.#deadline = performance.now() + limits.timeoutMs
  }

  async run() {
    this.#candidates = this.#routing.inOrder(this.#request.isIngest).map(node => ({ node, due: 0, attempts: 0 }))
    /** @type {Failure | undefined} */
    let last
    while (true) {
      const next = this.#candidates.reduce((best, other) => (other.due < best.due ? other : best))
      const now = performance.now()
      if (Math.max(next.due, now) >= this.#deadline) break
      if (next.due > now) await sleep(next.due - now)

      const result = await this.#attempt(next.node)
      if ('value' in result) return result.value
      last = result
      this.#recordFailure(next, last)
      if (last.isFinal || (this.#mayHaveEffect && this.#request.effect === 'each time')) break
      if (!this.#mayHaveEffect && this.#candidates.every(({ failure }) => failure?.isUntrusted)) {
        throw new ConfigurationError(`no node has a trusted certificate; check cacert: ${last.error.message}`)
      }
    }
    throw this.#finalError(last)
  }

  #message() {
    const { method, path, body, idempotencyKey, waitsForDecision, isConfirmed } = this.#request
    /** @type {Record<string, string>} */
    const headers = { Authorization: `Bearer ${this.#token()}`, 'User-Agent': 'redoubt-node' }
    if (body !== undefined) headers['Content-Type'] = 'application/json'
    if (method !== 'GET') headers['Content-Length'] = String(Buffer.byteLength(body ?? ''))
    if (idempotencyKey) headers['Idempotency-Key'] = idempotencyKey
    if (waitsForDecision) headers.Prefer = 'wait'
    if (isConfirmed) headers['Redoubt-Confirm'] = 'true'
    return { method, path, headers, body }
  }

  /**
   * Throws a refusal that another attempt would get too.
   * @param {import('./node.js').Node} node
   * @returns {Promise<{value: any} | Failure>}
   */
  async #attempt(node) {
    const remainingMs = Math.max(1, this.#deadline - performance.now())
    const answer = await node.send(this.#message(), Math.min(remainingMs, this.#limits.attemptTimeoutMs))
    if (answer instanceof TransportError) {
      return { error: answer, mayHaveArrived: answer.wasSent, isUntrusted: answer.isUntrusted }
    }
    if (answer.status < 300) {
      this.#routing.recordSuccess(node, answer.headers)
      try {
        return { value: this.#request.read(contentOf(answer)) }
      } catch (error) {
        return { error: /** @type {Error} */ (error), mayHaveArrived: true }
      }
    }

    const error = errorOf(answer)
    // A token that has expired meanwhile says nothing about an earlier attempt.
    if (this.#mayHaveEffect && [401, 403].includes(error.status)) return { error, mayHaveArrived: false, isFinal: true }
    if (error.status < 500 && ![408, 429].includes(error.status)) throw error
    return {
      error,
      mayHaveArrived: error.status >= 500 && error.code !== 'unavailable',
      isRateLimit: error.code === 'rate-limited',
      retryAfterMs: retryAfterMs(answer),
    }
  }

  /**
   * @param {Candidate} candidate
   * @param {Failure} failure
   */
  #recordFailure(candidate, failure) {
    log('%s failed at %s: %s', this.#name(), candidate.node.url.host, failure.error.message)
    candidate.failure = failure
    candidate.attempts += 1
    candidate.due = performance.now() + Math.max(failure.retryAfterMs ?? 0, pauseMs(candidate.attempts))
    if (failure.isRateLimit) {
      for (const other of this.#candidates) other.due = Math.max(other.due, candidate.due)
    } else if (!failure.isFinal) {
      this.#routing.recordFailure(candidate.node)
    }
    this.#mayHaveEffect ||= failure.mayHaveArrived && this.#request.effect !== 'none'
  }

  /** It leaves out the query, which may hold personal data. */
  #name() {
    return `${this.#request.method} ${this.#request.path.split('?')[0]}`
  }

  /** @param {Failure | undefined} last */
  #finalError(last) {
    const causes = this.#candidates
      .map(({ node, failure }) => (failure ? `\n  ${node.url.host}: ${failure.error.message}` : ''))
      .join('')
    if (this.#mayHaveEffect) {
      const error = new OutcomeUnknownError(`${this.#name()} may have taken effect${causes}`, { cause: last?.error })
      error.idempotencyKey = this.#request.idempotencyKey
      return error
    }
    const ErrorClass = last?.isRateLimit ? RateLimitError : UnavailableError
    const message = `no node could serve ${this.#name()} within ${this.#limits.timeoutMs} ms${causes}`
    const error = new ErrorClass(message, { cause: last?.error })
    error.retryAfterMs = last?.retryAfterMs
    return error
  }
}
