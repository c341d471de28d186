// Tests what a headless browser cannot show: alerts, badges and clicks. web/e2e runs the worker in Chromium.
import assert from 'node:assert/strict'
import test from 'node:test'

const scope = 'https://chat.example.org/app/'
const [listeners, shown, calls, pages] = [{}, new Map(), [], []]
const record = (name) => async (...args) => void calls.push([name, ...args])

Object.defineProperty(globalThis, 'navigator', { value: { setAppBadge: record('badge') } })
Object.assign(globalThis, {
  addEventListener: (type, listener) => { listeners[type] = listener },
  clients: { matchAll: async () => pages, openWindow: record('open') },
  registration: {
    scope,
    getNotifications: async () => [...shown.values()],
    async showNotification(title, options) {
      const { renotify: _, ...inSafari } = options
      assert.ok(!shown.has(options.tag) || 'renotify' in shown.get(options.tag), 'Safari on iOS would show both notifications')
      shown.set(options.tag, { ...inSafari, close: () => shown.delete(options.tag) })
      calls.push([options.renotify || !options.silent ? 'alert' : 'show', title, options.body])
    },
  },
})
const { handlePush } = await import('../dist/service-worker.js')
handlePush({ accept: ({ user }) => user === 'alice' })

/** Dispatches events at once, and returns what the worker does. */
async function dispatch(type, ...events) {
  const work = []
  for (const event of events) listeners[type]({ ...event, waitUntil: (promise) => work.push(promise) })
  await Promise.all(work)
  return calls.splice(0)
}

const push = (...all) => dispatch('push', ...all.map((fields) => ({
  data: { json: () => ({ app: 'demo', user: 'alice', room: 'a&b', title: 'Bob', body: `message ${fields.seq}`, tag: 'tag', badge: fields.seq, ...fields }) },
})))

test('only a newer message alerts, and a late push keeps the newer text and badge', async () => {
  assert.deepEqual(await push({ seq: 5 }, { seq: 4 }), [['badge', 5], ['alert', 'Bob', 'message 5'], ['show', 'Bob', 'message 5']])
  assert.deepEqual(await push({ seq: 5 }), [['badge', 5], ['show', 'Bob', 'message 5']])
  assert.deepEqual(await push({ seq: 6, title: '', body: '' }), [['badge', 6], ['alert', 'New message', '']])
  assert.deepEqual(await push({ seq: 5, quiet: true }), [['badge', 5], ['show', 'Bob', 'message 5']])
  assert.deepEqual([await push({ seq: 0, clear: true }), shown.size], [[['badge', 0]], 0])
})

test('in Chromium, a push closes the notification with its tag only to clear it', async (t) => {
  await push({ seq: 1 })
  const close = t.mock.method(Object.assign(shown.get('tag'), { renotify: true }), 'close')
  assert.deepEqual([await push({ seq: 2 }), close.mock.callCount()], [[['badge', 2], ['alert', 'Bob', 'message 2']], 0])
  shown.get('tag').renotify = true
  await push({ seq: 0, clear: true })
  assert.equal(shown.size, 0)
})

test("another user's push and a foreign one do nothing", async () => {
  assert.deepEqual(await push({ seq: 9, user: 'bob' }), [])
  assert.deepEqual(await dispatch('push', { data: null }, { data: { json: () => JSON.parse('text') } }), [])
})

test('a click opens the room, in a page within the scope if there is one', async () => {
  await push({ seq: 7 })
  const click = { notification: shown.get('tag') }
  pages.push({ url: 'https://chat.example.org/other/', focus: record('wrong page') })
  assert.deepEqual([await dispatch('notificationclick', click), shown.size], [[['open', `${scope}?room=a%26b`]], 0])
  pages.push({ url: `${scope}?room=lobby`, focus: record('focus'), postMessage: record('message') })
  assert.deepEqual(await dispatch('notificationclick', click), [['message', { type: 'starling-notification-click', room: 'a&b', seq: 7 }], ['focus']])
})

test('a ring stays on the screen until the call is missed, even if its push comes again', async () => {
  assert.deepEqual((await push({ seq: 8, call: 'ringing', body: 'Voice call' })).at(-1), ['alert', 'Bob', 'Voice call'])
  assert.equal(shown.get('tag').requireInteraction, true)
  await push({ seq: 8, call: 'missed', body: 'Missed voice call' }, { seq: 8, call: 'ringing', body: 'Voice call' })
  assert.deepEqual([shown.get('tag').body, shown.get('tag').requireInteraction], ['Missed voice call', undefined])
})

test('any push removes a ring that has expired', async (t) => {
  await push({ seq: 9, call: 'ringing' }, { seq: 1, tag: 'other' })
  assert.ok(shown.has('tag'))
  const later = Date.now() + 46_000
  t.mock.method(Date, 'now', () => later)
  await push({ seq: 2, tag: 'other' })
  assert.ok(!shown.has('tag'))
})

test("a push replaces a page's notification, and is silent even if that was dismissed", async () => {
  const { alertLock } = await import('../dist/conversations.js')
  const starling = { app: 'demo', user: 'alice', room: 'a&b', seq: 20 }
  shown.clear()
  shown.set('page', { tag: 'page', data: { starling, fromPage: true }, close: () => shown.delete('page') })
  assert.deepEqual([(await push({ seq: 20 })).at(-1)[0], [...shown.keys()]], ['show', ['tag']])
  shown.clear()
  navigator.locks = { query: async () => ({ held: [{ name: alertLock(starling) }] }) }
  assert.equal((await push({ seq: 20 })).at(-1)[0], 'show')
  assert.equal((await push({ seq: 21 })).at(-1)[0], 'alert')
})
