// Tests edge cases of profiles, search and browser push.
import assert from 'node:assert/strict'
import test from 'node:test'
import { profilesOf } from '../dist/profiles.js'
import { closeNotifications, listDevices, subscribeBrowser, unsubscribeBrowser } from '../dist/push.js'
import { searchPage, splitHighlights } from '../dist/search.js'
import { fresh, join, servers } from './mesh.js'
import { Wire } from './wire.js'

const timeout = 60_000

test('an avatar URL moves to the new node when the client does', { timeout }, async (t) => {
  const wire = new Wire()
  const alice = await join(t, fresh('alice'), { transports: [wire], servers: servers[0] })
  const pixel = Buffer.from('R0lGODlhAQABAIAAAP///wAAACH5BAEAAAAALAAAAAABAAEAAAICRAEAOw==', 'base64')
  const before = await profilesOf(alice).setAvatar(new Blob([pixel]))
  const other = await join(t, 'bob', { servers: servers[1] })
  while (!(await other.query('users.profiles', [JSON.stringify([alice.user])])).profiles?.[0]?.avatar); // the replica may lag

  wire.goaway(servers[1])
  await alice.once('node')
  const after = await profilesOf(alice).get(alice.user)
  assert.deepEqual([before, after].map(({ avatar }) => new URL(avatar).host), servers.slice(0, 2))
})

test('a text keeps its leading U+FEFF, so that highlights fit', { timeout }, async (t) => {
  const [alice, room] = [await join(t, 'alice'), fresh('bom')]
  await alice.room(room).send('\ufeffa starling sings').committed
  const { hits } = await searchPage(alice, 'starling', { room, linearizable: true })
  assert.deepEqual(splitHighlights(hits[0]).map((part) => part.text), ['\ufeffa ', 'starling', ' sings'])
})

test("search works if nodes do not know the device's time zone", { timeout }, async (t) => {
  const [alice, room] = [await join(t, 'alice'), fresh('zone')]
  await alice.room(room).send('starling').committed
  t.mock.method(Intl.DateTimeFormat.prototype, 'resolvedOptions', () => ({ timeZone: 'Etc/Unknown' }))
  t.mock.method(Date.prototype, 'getTimezoneOffset', () => 210)
  const query = t.mock.method(alice, 'query')
  assert.equal((await searchPage(alice, 'starling', { room, linearizable: true })).hits.length, 1)
  assert.equal(query.mock.calls.at(-1).arguments[1][4], '-03:30')
  await assert.rejects(searchPage(alice, 'starling', { room, timeZone: 'Etc/Unknown' }), { code: 'bad_request' })
})

test('a browser without Web Push can log out, and gets an error with the reason when it subscribes', { timeout }, async (t) => {
  const [alice, registration] = [await join(t, fresh('alice')), { scope: 'https://chat.example.org/' }]
  await assert.rejects(subscribeBrowser(alice, registration), { code: 'unsupported' })
  await closeNotifications(registration, () => true)
  await unsubscribeBrowser(alice, registration)
  assert.deepEqual(await listDevices(alice), [])
})

test('a double click subscribes the browser as one device', { timeout }, async (t) => {
  const [cache, devices] = [new Map(), []]
  const globals = {
    navigator: {},
    Notification: { requestPermission: async () => 'granted' },
    caches: { match: async (key) => cache.get(key)?.clone(), open: async () => ({ put: async (key, value) => cache.set(key, value), delete: async (key) => cache.delete(key) }) },
  }
  for (const [name, value] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { value, configurable: true })
    t.after(() => delete globalThis[name])
  }
  const client = { app: 'demo', user: 'alice', query: async (what, [device]) => (what === 'push.key' ? { key: 'AAAA' } : devices.push(device)) }
  const pushManager = { getSubscription: async () => null, subscribe: async () => ({ toJSON: () => ({ endpoint: 'https://push.example.org/1' }) }) }
  const registration = { scope: 'https://chat.example.org/', pushManager, getNotifications: async () => [] }
  await Promise.all([subscribeBrowser(client, registration), subscribeBrowser(client, registration)])
  assert.deepEqual(devices, [devices[0], devices[0]])
})
