// What calls take and return. The fields have the names that they have in openapi.yaml.

export type AlertState = 'open' | 'assigned' | 'confirmed' | 'dismissed' | 'declined'
export type Channel = 'card_present' | 'online' | 'mobile' | 'atm' | 'transfer' | 'other' | 'merchant_initiated'
export type Course = 'went_through' | 'stopped' | 'declined' | 'waiting'
export type Decision = 'approve' | 'review' | 'block' | 'challenge'
export type Engine = 'rules' | 'hybrid'
export type Kind = 'payment' | 'refund' | 'incoming' | 'payout' | 'login' | 'signup' | 'account_change'
export type LabelStatus = 'accepted' | 'changed' | 'unchanged' | 'unknown_transaction' | 'invalid'
export type LabelValue = 'fraud' | 'legitimate'
export type OutcomeStatus = 'accepted' | 'unchanged' | 'conflict' | 'unknown_transaction' | 'invalid'
export type OutcomeValue = 'authorised' | 'authorized' | 'declined'

/** `12345` and `'12345'` are the same id. Answers have the string. */
export type Id = string | number | bigint
export type Fields = Record<string, string | number | bigint | boolean | null | undefined>

/** A payment or another event. One object is stored once, however often you send it. */
export interface Payment {
  kind?: Kind | null
  /** Absent for a guest. */
  user_id?: Id | null
  /** In whole units, such as `'12.50'`. Required for the kinds that move money. */
  amount?: string | null
  currency?: string | null
  /** Required for the kind `payment`. */
  merchant?: string | null
  merchant_id?: Id | null
  location?: string | null
  country?: string | number | null
  occurred_at?: Date | string | null
  device_id?: Id | null
  ip?: string | null
  channel?: Channel | null
  transaction_id?: string | null
  /** Your own id of this attempt. It makes repetitions safe, and names the payment in later calls. */
  reference?: Id | null
  /** Your provider's id of this attempt. It names the payment as the reference does. */
  provider_reference?: Id | null
  outcome?: OutcomeValue | null
  outcome_code?: string | number | null
  fields?: Fields | null
}

export interface Outcome {
  outcome: OutcomeValue
  outcome_code?: string | number | null
  provider_reference?: Id | null
  /** What the provider has found, such as the result of the CVC check. */
  fields?: Fields | null
}

export interface Label {
  label: LabelValue
  labelled_at?: Date | string | null
  source?: string | null
}

export interface FieldError {
  detail: string
  field?: string
  line?: number
  column?: number
}

export interface Reason {
  code: string
  text: string
  points: number
}

export interface Scores {
  model?: string
  rules?: number
  forest?: number
  transformer?: number
  probability?: number
  shadow_model?: string
  shadow?: number
}

export interface Judgement {
  decision: Decision
  score: number
  reasons: Reason[]
  /** Whether a person is to look at the payment. */
  alert?: boolean
  /** What would have been decided, while the cluster only observes. */
  observed_decision?: Decision
  engine?: Engine
  country?: string | null
  reference?: string
}

export interface Result extends Judgement {
  transaction_id: string
  /** An earlier request has stored the payment. That may be an earlier attempt of the same call. */
  duplicate: boolean
  scores?: Scores
  warnings?: FieldError[]
}

export interface DryRun extends Judgement {
  dry_run: true
  warnings?: FieldError[]
}

/** An absent `user_id`, `merchant` or `location` is empty. Times are in RFC 3339. */
export interface StoredPayment extends Judgement {
  transaction_id: string
  kind?: Kind
  user_id: string
  amount: string
  currency: string
  merchant: string
  merchant_id?: string
  location: string
  device_id?: string
  ip?: string
  channel?: string
  provider_reference?: string
  outcome?: 'authorised' | 'declined'
  outcome_code?: string
  fields?: Record<string, string | number | boolean>
  occurred_at: string
  accepted_at: string
  log_index: number
  scores?: Scores
  course?: Course
  label?: { label: LabelValue; source: string; labelled_at: string; log_index: number }
}

export interface OutcomeReceipt {
  transaction_id: string
  status: OutcomeStatus
  log_index: number
  warnings?: FieldError[]
}

export interface LabelReceipt {
  transaction_id: string
  status: LabelStatus
  log_index: number
  /** The label does not count, because the opposite one has a later time. */
  outdated?: boolean
}

export interface Allowance {
  /** 1 to 90. Default: 7. */
  days?: number
  reason?: string
}

export interface AllowanceReceipt {
  customers: number
  until: string
  /** The codes of the reasons that don't count any more, and of those that no allowance lifts. */
  lifted: string[]
  kept: string[]
}

export interface Alert {
  id: string
  position: string
  created_at: string
  state: AlertState
  assignee: string | null
  revision: number
  transaction: StoredPayment
}

export interface LabelEvent {
  id: string
  position: string
  /** Null if the label was taken back. */
  label: LabelValue | null
  previous: LabelValue | null
  source: string
  labelled_at: string
  log_index: number
  transaction: StoredPayment
}

export type WebhookEvent =
  | { type: 'alert'; id: string; position: string; alert: Alert }
  | { type: 'label'; id: string; position: string; label: LabelEvent }
  | { type: 'test'; webhook: string }

/** What a change would have done to the latest payments. */
export interface ChangeTrial {
  payments: number
  today: { stopped: number; blocked: number }
  with_change: { stopped: number; blocked: number }
  stricter: number
  drastic: boolean
  needs_confirmation: boolean
  not_tried: string[]
  warnings: { line: number; column?: number; detail: string }[]
}
