// The requests of a device that has a secret. docs/guide/sign-in.md describes them.
import { StarlingError } from '@starling-im/client'
import { localStore, sessionStore } from '../storage'
import { askAnyNode, sessionOrigin } from './nodes'

/** How long a node may take, in milliseconds. */
const timeouts = { redeem: 20_000, link: 20_000, invite: 30_000, 'read-list': 20_000, token: 10_000, end: 5000 }

/** Returns the ID that an invitation shares with the device secret that it becomes. */
export const signInId = (secret?: string): string | undefined => secret?.split('.')[3]

/** Returns the user whom an invitation names. Only a node can verify that. */
export function invitedUser(code: string): string {
  try {
    return new TextDecoder().decode(Uint8Array.from(atob(code.split('.')[2]!.replaceAll('-', '+').replaceAll('_', '/')), (c) => c.charCodeAt(0)))
  } catch {
    return ''
  }
}

export function post(action: keyof typeof timeouts, body: object): Promise<Response> {
  const init = { method: 'POST', body: JSON.stringify(body), keepalive: action === 'end', signal: AbortSignal.timeout(timeouts[action]) }
  const send = (origin = location.origin) => fetch(`${origin === location.origin ? '' : origin}/v1/sign-in/${action}`, init)
  if (action === 'link' || action === 'invite') return send(sessionOrigin) // each request creates an invitation
  // A node that is only remembered gets the secret only if the origin does not answer.
  return askAnyNode((action === 'token' && sessionOrigin) || location.origin, send)
}

/** Only a node's refusal is final, and its cause is the node's reason. */
export async function exchangeSecret(secret: string): Promise<string> {
  try {
    const response = await post('token', { secret })
    if (response.ok) return await response.text()
    const { code, message, reason } = await response.json()
    if (response.status !== 401) throw new Error(message)
    throw new StarlingError('unauthenticated', message, { retryable: false, cause: new StarlingError(code, message, { reason }) })
  } catch (error) {
    throw error instanceof StarlingError ? error : new StarlingError('unavailable', String(error), { retryable: true })
  }
}

/** Makes the next single sign-on ask who is there. It matches SignedOutCookie in package signin. */
const signedOutCookie = `__Host-starling-signed-out=1; Max-Age=${90 * 24 * 3600}; Path=/; Secure; SameSite=Lax`

/** A failure is noted for the next page. A later retry would need the secret to stay on the device. */
export async function endSecret(secret: string): Promise<void> {
  const response = await post('end', { secret }).catch(() => undefined)
  if (response?.type !== 'basic') document.cookie = signedOutCookie // only the page's own origin can have set it
  sessionStore.setItem('end failed', response?.ok || response?.status === 401 ? '' : 'true')
}

/** Returns a flag that the previous page has left in this tab, and clears it. */
function takeFlag(key: string): boolean {
  const set = !!sessionStore.getItem(key)
  if (set) sessionStore.setItem(key, '')
  return set
}

export const endFailed = takeFlag('end failed')
const beganLogin = takeFlag('began login')

/** Returns the invitation in a link. It needs no click if it completes a single sign-on that this tab has begun. */
export function invitationOf(hash: string): { code: string; automatic: boolean } | undefined {
  const params = new URLSearchParams(hash.slice(1))
  const code = (params.get('login') ?? params.get('invite'))?.trim()
  return code ? { code, automatic: params.has('login') && beganLogin } : undefined
}

export const nonceKey = 'invitation nonce'

/** Call it once the device's secret is saved. */
export const forgetNonce = (): void => localStore.setItem(nonceKey, '')
