import type { Error as WireError } from './gen/im_pb.js'

/** What a node may answer: see docs/reference/errors.md. `closed` is of the client alone: its owner closed it. */
export const codes = [
  'bad_request', 'too_large', 'too_many', 'unauthenticated', 'token_expired', 'issuer_away', 'forbidden', 'not_found', 'deleted',
  'not_member', 'rejected', 'hook_away', 'region', 'already_member', 'exists', 'muted', 'too_late', 'too_old', 'conflict', 'rate_limited',
  'overloaded', 'out_of_order', 'not_leader', 'moved', 'stale', 'unavailable', 'too_far', 'epoch_changed', 'replaced', 'slow_reader',
  'protocol_error', 'unsupported', 'internal', 'shutting_down', 'key_missing', 'pending_full', 'newer_format', 'join_forged', 'join_used',
  'join_expired', 'join_region', 'revoked', 'closed',
] as const

/** The kind of a {@link StarlingError}. A code keeps its meaning for ever; nodes of later releases may have others. */
export type ErrorCode = (typeof codes)[number]

/** A refusal, or why something came to nothing. Programs look at `code`, people at `message`. */
export class StarlingError extends Error {
  override readonly name = 'StarlingError'
  /** The same request may succeed later. */
  readonly retryable: boolean
  /** After how many milliseconds; 0 = not said. */
  readonly retryAfterMs: number
  /** The bound that was exceeded; 0 = none. */
  readonly limit: number
  /** For `too_far` and `epoch_changed`: the last event of the room. */
  readonly headSeq: number
  /** For `region`: connect to a node of one of these. */
  readonly regions: readonly string[]
  /** For `rate_limited` and `too_many`: the quota of the app that is used up. */
  readonly quota: string

  constructor(readonly code: ErrorCode, message: string, more: Partial<Pick<StarlingError, 'retryable' | 'retryAfterMs' | 'limit' | 'headSeq' | 'regions' | 'quota'>> = {}) {
    super(message)
    this.retryable = more.retryable ?? false
    this.retryAfterMs = more.retryAfterMs ?? 0
    this.limit = more.limit ?? 0
    this.headSeq = more.headSeq ?? 0
    this.regions = more.regions ?? []
    this.quota = more.quota ?? ''
  }

  /** A send that ended so may have taken effect. To send it again with the same id is safe. */
  get unknown(): boolean {
    return this.code === 'unavailable' || this.code === 'shutting_down' || this.code === 'internal'
  }
}

/** Turns what a node said into what is thrown. */
export function errorOf(e: WireError): StarlingError {
  return new StarlingError(e.code as ErrorCode, e.message, {
    retryable: e.retryable, retryAfterMs: e.retryAfterMs, limit: Number(e.limit), headSeq: Number(e.headSeq), regions: e.regions, quota: e.quota,
  })
}

/** The connection went, and with it the answers. */
export function lost(why: string): StarlingError {
  return new StarlingError('unavailable', `connection failed: ${why}`, { retryable: true })
}

/** Anything that was thrown, as an error that has a code. */
export function asError(e: unknown): StarlingError {
  if (e instanceof StarlingError) return e
  return Object.assign(new StarlingError('unavailable', e instanceof Error ? e.message : String(e), { retryable: true }), { cause: e })
}
