// Reads the answers of nodes, and of proxies in front of them.

import * as errors from './errors.js'

/** @typedef {{status: number, headers: import('node:http').IncomingHttpHeaders, body: Buffer}} Answer */

/** @param {Answer} answer */
export function contentOf({ status, headers, body }) {
  if (status === 204) return undefined
  const isJSON = headers['content-type']?.split(';')[0] === 'application/json'
  return isJSON ? JSON.parse(body.toString()) : body
}

/** @param {Answer} answer */
export function retryAfterMs({ headers }) {
  const header = headers['retry-after'] ?? ''
  if (/^\d{1,9}$/.test(header)) return Number(header) * 1000
  const moment = header.endsWith('GMT') ? Date.parse(header) : Number.NaN
  return Number.isNaN(moment) ? undefined : Math.max(0, moment - Date.now())
}

/** @param {Answer} answer */
export function errorOf({ status, body }) {
  const problem = readProblem(body)
  const lines = [`${status} ${problem.code}`.trim().concat(': ', problem.detail)]
  if (problem.requestId) lines.push(`request ${problem.requestId}`)
  for (const fault of problem.errors) lines.push([fault?.field, fault?.detail].filter(Boolean).join(': '))
  const ErrorClass = problem.code === 'confirmation-needed' ? errors.ConfirmationNeededError : errorClass(status)
  return Object.assign(new ErrorClass(lines.join('\n  ')), { status }, problem)
}

/** @param {Buffer} body */
function readProblem(body) {
  try {
    const document = JSON.parse(body.toString())
    return {
      code: document.type.replace('urn:redoubt:problem:', ''),
      detail: document.detail.trim(),
      errors: [...(document.errors ?? [])],
      requestId: document.request_id,
      ...(document.trial && { trial: document.trial }),
    }
  } catch {
    return { code: '', detail: body.toString('utf8', 0, 200).trim() || 'no problem document', errors: [] }
  }
}

/** @param {number} status */
function errorClass(status) {
  if ([400, 405, 413, 414, 415, 422, 431].includes(status)) return errors.InvalidRequestError
  if (status === 401) return errors.AuthenticationError
  if (status === 403) return errors.PermissionDeniedError
  if (status === 404) return errors.NotFoundError
  if (status === 409 || status === 412) return errors.ConflictError
  return errors.APIError
}
