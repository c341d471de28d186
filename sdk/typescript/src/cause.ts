import { StarlingError } from './errors.js'

/** Matches Node's error codes for a certificate that fails verification. Browsers do not reveal the cause. */
const certificateCode = /CERT|^UNABLE_TO_VERIFY_/

/** The result of a connection attempt in which every transport or every node failed. */
export class DialError extends StarlingError {
  /** `untrusted` means that certificate verification is the only known cause. */
  constructor(message: string, readonly untrusted: boolean, failures: readonly unknown[]) {
    super('unavailable', message, { retryable: true })
    this.cause = new AggregateError(failures)
  }
}

/** Combines the failures of all transports to one node. */
export function nodeFailure(origin: string, failures: readonly unknown[], timedOut: boolean): DialError {
  const causes = failures.map(rootCause)
  const known = causes.filter((cause) => cause.code)
  const untrusted = !timedOut && known.length > 0 && known.every((cause) => certificateCode.test(cause.code))
  const texts = new Set((known.length > 0 && !timedOut ? known : causes).map((cause) => cause.text))
  const hint = untrusted ? '; give the node a trusted web certificate, or set NODE_EXTRA_CA_CERTS' : ''
  return new DialError(`cannot connect to ${origin}: ${[...texts].join(', ')}${hint}`, untrusted, failures)
}

/** Combines the failures of all nodes. */
export function clusterFailure(failures: readonly DialError[]): DialError {
  if (failures.length === 1) return failures[0]!
  return new DialError(failures.map((e) => e.message).join('\n'), failures.every((e) => e.untrusted), failures)
}

/** Returns the innermost cause of an error, and the platform's code for it, such as ECONNREFUSED. */
function rootCause(error: unknown): { text: string; code: string } {
  let e = error as { message?: string; code?: unknown; cause?: unknown } | undefined
  for (let depth = 0; e?.cause instanceof Error && depth < 8; depth++) e = e.cause
  const code = typeof e?.code === 'string' && !(e instanceof StarlingError) ? e.code : ''
  const text = (e?.message ?? String(e)).replace(/^connection failed: /, '')
  return { text: text.includes(code) ? text : `${text} (${code})`.trim(), code }
}
