// What calls throw. types/index.d.ts describes each error.

export class RedoubtError extends Error {
  name = this.constructor.name
}

export class ConfigurationError extends RedoubtError {}
export class SignatureError extends RedoubtError {}

export class UnavailableError extends RedoubtError {
  /** @type {number | undefined} */
  retryAfterMs
}

export class RateLimitError extends UnavailableError {}

export class OutcomeUnknownError extends RedoubtError {
  /** @type {string | undefined} */
  idempotencyKey
}

export class APIError extends RedoubtError {
  status = 0
  code = ''
  detail = ''
  /** @type {import('../types/index.js').FieldError[]} */
  errors = []
  /** @type {string | undefined} */
  requestId
}

export class InvalidRequestError extends APIError {}
export class AuthenticationError extends APIError {}
export class PermissionDeniedError extends APIError {}
export class NotFoundError extends APIError {}
export class ConflictError extends APIError {}

export class ConfirmationNeededError extends ConflictError {
  /** @type {import('../types/index.js').ChangeTrial | undefined} */
  trial
}
