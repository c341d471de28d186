// The page's side of its service worker, sw.ts.

const scope = new URL('.', location.href).href

/** Returns this chat's registration, and not that of another worker on the origin whose scope includes the chat. */
export async function ownRegistration(): Promise<ServiceWorkerRegistration | undefined> {
  const registration = await navigator.serviceWorker?.getRegistration().catch(() => undefined)
  return registration?.scope === scope ? registration : undefined
}

/** Registers the service worker, and waits until it is active. */
export async function installWorker(): Promise<ServiceWorkerRegistration> {
  const registration = await navigator.serviceWorker.register('sw.js')
  const worker = registration.active ?? registration.waiting ?? registration.installing
  while (worker && !registration.active && worker.state !== 'redundant') {
    await new Promise((resolve) => worker.addEventListener('statechange', resolve, { once: true }))
  }
  return registration
}

/** A worker stores an on-demand script when it sees the request. A new one has missed some, such as the user's language. */
async function storeLoadedScripts(): Promise<void> {
  for (const { name } of performance.getEntriesByType('resource')) {
    if (name.startsWith(`${scope}app-`)) await (await fetch(name)).blob()
  }
}

navigator.serviceWorker?.addEventListener('controllerchange', () => storeLoadedScripts().catch(console.warn))
