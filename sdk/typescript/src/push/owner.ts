// The page and its service worker share this module. Cache Storage is the simplest store that both can use.

/** @internal The user whom a service worker's push subscription belongs to. */
export interface Owner {
  app: string
  user: string
  device: string
  /** The subscription that nodes have. An earlier release of the SDK has not stored it. */
  registered?: Registered
}

/** @internal What a service worker needs to replace a subscription. Not all browsers pass it the old one. */
export interface Registered {
  endpoint: string
  auth: string
  /** The app's VAPID key. */
  key: number[]
  /** The origins of nodes, in the order in which to try them. */
  origins: string[]
}

/** @internal The `type` of the message that a service worker posts to a page after a click on a notification. */
export const clickMessage = 'starling-notification-click'

const cacheName = 'starling-push'

/** Several service workers of one origin share the cache, so the key has the scope. */
const keyOf = (scope: string) => new URL('starling-push-owner', scope).href

/** @internal */
export async function readOwner(scope: string): Promise<Owner | undefined> {
  return (await caches.match(keyOf(scope), { cacheName }))?.json()
}

/** @internal Stores the owner, or removes it. */
export async function writeOwner(scope: string, owner: Owner | undefined): Promise<void> {
  const cache = await caches.open(cacheName)
  await (owner ? cache.put(keyOf(scope), new Response(JSON.stringify(owner))) : cache.delete(keyOf(scope)))
}
