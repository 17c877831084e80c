// Which node a call tries first. A client stays with one node until that fails, and clients begin at random nodes, which
// spreads the load. Payments go to the leader that the answers name, which saves a round trip between nodes.

import { randomInt } from 'node:crypto'

/** @typedef {import('./node.js').Node} Node */

// The other nodes may reach a leader that this client can't.
const AVOID_MS = 300_000

export class Routing {
  #first
  #prefersLeader
  /** @type {string | undefined} */
  #leader
  /** @type {Map<Node, string>} */
  #numbers = new Map()
  /** @type {Map<Node, number>} */
  #avoidedUntil = new Map()

  /**
   * @param {Node[]} nodes
   * @param {boolean} prefersLeader
   */
  constructor(nodes, prefersLeader) {
    this.nodes = nodes
    this.#first = randomInt(nodes.length)
    this.#prefersLeader = prefersLeader
  }

  inOrder(isIngest = false) {
    const nodes = [...this.nodes.slice(this.#first), ...this.nodes.slice(0, this.#first)]
    if (!isIngest || !this.#prefersLeader || !this.#leader) return nodes
    const usable = nodes.filter(node => (this.#avoidedUntil.get(node) ?? 0) <= performance.now())
    const leader = usable.find(node => this.#numbers.get(node) === this.#leader)
    // A node that has not answered yet may be the leader.
    const best = leader ?? usable.find(node => !this.#numbers.has(node))
    return best ? [best, ...nodes.filter(node => node !== best)] : nodes
  }

  /**
   * @param {Node} node
   * @param {import('node:http').IncomingHttpHeaders} headers
   */
  recordSuccess(node, headers) {
    this.#leader = headers['redoubt-leader']?.toString()
    const number = headers['redoubt-node']?.toString()
    if (number) {
      this.#numbers.set(node, number)
      this.#avoidedUntil.delete(node)
    }
  }

  /** @param {Node} node */
  recordFailure(node) {
    this.#avoidedUntil.set(node, performance.now() + AVOID_MS)
    // It may come back as another member.
    this.#numbers.delete(node)
    if (this.nodes[this.#first] === node) this.#first = (this.#first + 1) % this.nodes.length
  }
}
