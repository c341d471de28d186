// Tests the replacement of a push subscription, which no real browser does on request.
import assert from 'node:assert/strict'
import test from 'node:test'

const [listeners, cache, requests, registered] = [{}, new Map(), [], []]
let [current, made, answer] = [null, 0, undefined]

function newSubscription() {
  const json = { endpoint: `https://push.example.org/${++made}`, keys: { p256dh: 'public', auth: `secret ${made}` } }
  current = { options: { applicationServerKey: Uint8Array.of(1, 2, 3).buffer }, toJSON: () => json, unsubscribe: async () => { current = null } }
  return json
}

const pushManager = {
  getSubscription: async () => current,
  async subscribe({ applicationServerKey }) {
    assert.deepEqual([...applicationServerKey], [1, 2, 3])
    if (!current) newSubscription()
    return current
  },
}
const registration = { scope: 'https://chat.example.org/', pushManager, getNotifications: async () => [] }
Object.defineProperty(globalThis, 'navigator', { value: {} })
Object.assign(globalThis, {
  registration,
  addEventListener: (type, listener) => { listeners[type] = listener },
  Notification: { permission: 'granted', requestPermission: async () => 'granted' },
  caches: {
    match: async (key) => cache.get(key)?.clone(),
    open: async () => ({ put: async (key, value) => cache.set(key, value), delete: async (key) => cache.delete(key) }),
  },
  async fetch(url, { body }) {
    requests.push({ url, ...JSON.parse(body) })
    return { status: await answer(url) }
  },
})
const client = {
  app: 'demo',
  user: 'alice',
  origins: ['https://a.example.org', 'https://b.example.org'],
  query: async (what, [, device]) => (what === 'push.key' ? { key: 'AQID' } : device && registered.push(JSON.parse(device).address)),
}
const { resumeBrowser, subscribeBrowser, unsubscribeBrowser } = await import('../dist/push.js')
const { handlePush } = await import('../dist/service-worker.js')
handlePush({ accept: () => false })

/** Dispatches an event that has neither subscription, as Firefox does, and returns the worker's requests. */
async function dispatch(type = 'pushsubscriptionchange') {
  const work = []
  listeners[type]({ data: { json: () => ({ app: 'demo', user: 'alice' }) }, waitUntil: (promise) => work.push(promise) })
  await Promise.all(work)
  return requests.splice(0)
}

/** Subscribes the browser from a page, and returns the subscription's secret. */
async function subscribe() {
  answer = () => 204
  await subscribeBrowser(client, registration, undefined, { device: 'laptop' })
  return current.toJSON().keys.auth
}

test('the worker proves each new subscription with the one before', async () => {
  const old_auth = await subscribe()
  assert.deepEqual(await dispatch(), [])
  const subscription = newSubscription()
  assert.deepEqual(await dispatch(), [{ url: 'https://a.example.org/v1/push/renew', app: 'demo', user: 'alice', device: 'laptop', old_auth, subscription }])
  current = null // the browser has lost it, and made no other
  const [request] = await dispatch()
  assert.deepEqual([request.old_auth, request.subscription], [subscription.keys.auth, current.toJSON()])
})

test('the worker tries other nodes, and again at the next push', async (t) => {
  const old_auth = await subscribe()
  t.mock.method(globalThis, 'setTimeout', (run) => queueMicrotask(run))
  newSubscription()
  answer = (url) => (url.includes('//a.') ? Promise.reject(new TypeError('offline')) : 503)
  assert.equal((await dispatch()).length, 6)
  answer = (url) => (url.includes('//a.') ? 404 : 204)
  assert.deepEqual((await dispatch('push')).map((request) => request.old_auth), [old_auth, old_auth])
  assert.deepEqual(await dispatch('push'), [])
})

test('after a refusal, or without the event, the next page load registers the subscription', async () => {
  await subscribe()
  answer = () => 401
  newSubscription()
  assert.deepEqual([(await dispatch()).length, (await dispatch()).length], [1, 0])
  const { endpoint, keys } = newSubscription()
  assert.deepEqual([await resumeBrowser(client, registration), registered.at(-1)], [true, endpoint])
  newSubscription()
  assert.equal((await dispatch())[0].old_auth, keys.auth)
})

test('a logout ends renewals, even during one', async () => {
  await subscribe()
  answer = () => unsubscribeBrowser(client, registration).then(() => 204)
  newSubscription()
  await dispatch()
  assert.deepEqual([await dispatch(), current, cache.size], [[], null, 0])
})
