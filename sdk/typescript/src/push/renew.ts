// A browser may replace its subscription while no page is open. The service worker has no token then, so it proves its
// right to the device with the secret of the old subscription.
import { type Owner, type Registered, readOwner, writeOwner } from './owner.js'

/** The pauses before each round of requests, in milliseconds. Browsers stop a worker that takes much longer. */
const pauses = [0, 2000, 10_000]
/** How long one node may take to answer, in milliseconds. */
const requestTimeout = 5000

/** @internal Gives nodes the browser's current subscription, if they have another one. It subscribes again if there is none. */
export async function renewSubscription({ scope, pushManager }: ServiceWorkerRegistration): Promise<void> {
  for (const pause of pauses) {
    if (pause) await new Promise((resolve) => setTimeout(resolve, pause))
    const owner = await readOwner(scope)
    const old = owner?.registered
    if (!old || Notification.permission !== 'granted') return
    const subscribe = () => pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: new Uint8Array(old.key) })
    const subscription = (await pushManager.getSubscription() ?? await subscribe().catch(() => undefined))?.toJSON()
    if (!subscription) continue
    const { endpoint = '', keys: { auth = '' } = {} } = subscription
    if (endpoint === old.endpoint && auth === old.auth) return
    const accepted = await request(owner, old, subscription)
    if (accepted === undefined) continue
    // Meanwhile a page may have logged out, or registered the subscription itself.
    if ((await readOwner(scope))?.registered?.auth !== old.auth) return
    // After a refusal only a page can register the browser, with a token.
    return writeOwner(scope, { ...owner, registered: accepted ? { ...old, endpoint, auth } : undefined })
  }
}

/** Returns whether a node has accepted the subscription, or undefined if none has decided. */
async function request({ app, user, device }: Owner, old: Registered, subscription: PushSubscriptionJSON): Promise<boolean | undefined> {
  const body = JSON.stringify({ app, user, device, old_auth: old.auth, subscription })
  for (const origin of old.origins) {
    // Without a content type of its own, the request needs no preflight.
    const options = { method: 'POST', body, redirect: 'error', signal: AbortSignal.timeout(requestTimeout) } as const
    const response = await fetch(`${origin}/v1/push/renew`, options).catch(() => undefined)
    if (response?.status === 204) return true
    if (response?.status === 401) return false
  }
  return undefined
}
