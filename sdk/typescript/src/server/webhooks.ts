// Verifies the requests of webhooks and pre-send hooks, which are signed according to Standard Webhooks.
import { fromBase64 } from '../bytes.js'
import { StarlingError } from '../starling.js'
import { concat, readBody } from './body.js'
import type { JsonObject } from './types.js'

const maxWebhookBytes = 32 << 20

/** A node sends two during a secret rotation. Each costs one pass over the body. */
const maxSignatures = 4

/** A request is not a recent, authentic delivery. Respond with status 403. */
export class VerificationError extends StarlingError {}

/** A request whose body has been read, such as that of Express after `express.raw`. */
export interface Delivery {
  /** The raw body. JSON that was parsed and serialized again does not verify. */
  body: string | Uint8Array
  /** The request's headers. It needs `webhook-id`, `webhook-timestamp` and `webhook-signature`, in any case. */
  headers: Headers | Readonly<Record<string, string | readonly string[] | undefined>>
}

/** Orders a room's events, also if the cluster's disks were rolled back and a `seq` is used again. */
export type Position = readonly [epoch: number, timeMs: number, seq: number]

/** Reports whether an event is new. `last` is the position of its room's last processed event, if there is one. */
export function isAfter(position: Position, last: Position | undefined): boolean {
  return !last || (position[0] - last[0] || position[1] - last[1] || position[2] - last[2]) > 0
}

/** One delivered event. docs/reference/webhooks.md describes the fields. */
export interface Event {
  /** Stays the same when the event is delivered again. Use it to drop duplicates of `offline` events. */
  id: string
  /** The event's type without prefixes, such as `message`, `join`, `offline` or `test`. */
  kind: string
  /** The request is from a pre-send hook: respond with `accept()`, `reject()` or `rewrite()`. */
  beforeSend: boolean
  /** When the event happened, which can be long before its delivery. */
  time: Date
  /** The ID of the app that the event happened in. */
  app: string
  /** The ID of the message's room. */
  room: string
  /** Events arrive at least once. Store each room's last position, and skip an event unless it {@link isAfter} that. */
  position: Position
  /** The event's number in its room. It can repeat after a loss of data, so drop duplicates by `position`. */
  seq: number
  /** Grows when the room is recovered or restored. A new epoch can use a `seq` again. */
  epoch: number
  /** The ID of the user who caused the event, or `''`. */
  user: string
  /** The text, or `''` if the event has none. Users write it, so never treat it as HTML. */
  content: string
  /** The content type that the sender chose. */
  type: string
  /** The ID that the sender chose, or `''`. */
  clientMsgId: string
  /** The fields that depend on the kind, such as `target_seq` and `mentions`, under their JSON names. */
  detail: JsonObject
  /** All fields of the event, such as `to` and `badge` of an offline notification. */
  data: JsonObject
}

interface CloudEvent { id: string; type: string; time: string; data: Partial<Event> & { app: string; client_msg_id?: string; ts_ms?: number } }

/**
 * Checks a request's signature and age, and returns its events: one, or several if the webhook has batches. It throws a
 * {@link VerificationError} if the request must be refused. `secret` starts with `whsec_`.
 */
export async function verify(request: Request | Delivery, secret: string, { toleranceSeconds = 300 }: {
  /** How far the request's timestamp may be from this machine's clock. Default: 300. */
  toleranceSeconds?: number
} = {}): Promise<Event[]> {
  const key = await keyOf(secret)
  const [id, timestamp, signatures] = [header(request, 'webhook-id'), header(request, 'webhook-timestamp'), header(request, 'webhook-signature')]
  const skew = Math.abs(Date.now() / 1000 - Number(timestamp))
  if (!(skew <= toleranceSeconds)) throw new VerificationError('unauthenticated', `the timestamp is invalid, or off by more than ${toleranceSeconds} s`)
  const body = await bodyOf(request)
  const signed = concat([new TextEncoder().encode(`${id}.${timestamp}.`), body])
  for (const signature of signatures.split(' ').filter((text) => /^v1,[A-Za-z0-9+/]{43}=$/.test(text)).slice(0, maxSignatures)) {
    if (await crypto.subtle.verify('HMAC', key, fromBase64(signature.slice(3)), signed)) return eventsOf(body)
  }
  throw new VerificationError('unauthenticated', 'invalid signature: check the secret, and pass the raw body')
}

/** Returns the JSON response of a pre-send hook that accepts the message. */
export const accept = (): {
  /** Tells the node to store the message as it is. */
  action: 'accept'
} => ({ action: 'accept' })

/** Returns the JSON response of a pre-send hook that rejects the message. The sender sees the reason. */
export const reject = (reason: string): {
  /** Tells the node to refuse the message with the error `rejected`. */
  action: 'reject'
  /** The explanation that the sender gets. */
  reason: string
} => ({ action: 'reject', reason })

/** Returns the JSON response of a pre-send hook that replaces the message's text. */
export const rewrite = (content: string): {
  /** Tells the node to store `content` in place of the sender's text. */
  action: 'rewrite'
  /** The text that is stored. */
  content: string
} => ({ action: 'rewrite', content })

function keyOf(secret: string): Promise<CryptoKey> {
  const text = typeof secret === 'string' ? secret.trim().replace(/^whsec_/, '') : ''
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text) || text.length % 4 !== 0) throw new TypeError('invalid webhook secret: must be whsec_ followed by base64')
  return crypto.subtle.importKey('raw', fromBase64(text), { name: 'HMAC', hash: 'SHA-256' }, false, ['verify'])
}

function header({ headers }: Request | Delivery, name: string): string {
  const value = typeof headers.get === 'function' ? headers.get(name) : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1]
  if (!value) throw new VerificationError('unauthenticated', `missing header ${name}`)
  return [value].flat().join(' ')
}

async function bodyOf(request: Request | Delivery): Promise<Uint8Array> {
  if (typeof request.body === 'string') return new TextEncoder().encode(request.body)
  if (ArrayBuffer.isView(request.body)) return request.body
  if (!('bodyUsed' in request) || request.bodyUsed) throw new TypeError('invalid body: pass an unread Request, or the raw body as a string or bytes')
  const body = await readBody(request.body, maxWebhookBytes)
  if (!body) throw new VerificationError('too_large', `the request exceeds the limit of ${maxWebhookBytes} bytes`, { limit: maxWebhookBytes })
  return body
}

function eventsOf(body: Uint8Array): Event[] {
  try {
    return [JSON.parse(new TextDecoder().decode(body)) as CloudEvent | CloudEvent[]].flat().map(({ id, type: name, time, data }) => {
      const [, beforeSend, kind] = /^im\.starling\.(before_send\.)?(.+)$/.exec(name)!
      const { app, room = '', seq = 0, epoch = 0, user = '', content = '', type = '', client_msg_id: clientMsgId = '', detail = {} } = data
      const position = [epoch, data.ts_ms ?? 0, seq] as const
      return { id, position, kind: kind!, beforeSend: Boolean(beforeSend), time: new Date(time), app, room, seq, epoch, user, content, type, clientMsgId, detail, data }
    })
  } catch (cause) {
    throw new VerificationError('bad_request', 'the signed request is not a Starling event', { cause })
  }
}
