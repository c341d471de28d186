// The last release fills a browser's IndexedDB. Without a connection, this build must show all that the release shows.
import 'fake-indexeddb/auto'
import assert from 'node:assert/strict'
import test from 'node:test'
import { app, fresh, join, servers, tokenOf } from '../mesh.js'
import { released } from '../released.js'

const current = new URL('../../dist/', import.meta.url)
const [user, name] = [fresh('user'), fresh('upgrade')]

async function until(view, condition) {
  while (!condition(view.state)) await new Promise((resolve) => view.subscribe(resolve))
}

/** Starts a suspended client of one build, and waits until it has read the storage. */
async function start(t, dist) {
  const [{ open }, { openCache }, { profilesOf }] = await Promise.all(['starling', 'cache', 'profiles'].map((entry) => import(`${dist}${entry}.js`)))
  const client = await open({ servers, app, user, getToken: () => tokenOf(user) })
  t.after(() => client.close())
  await client.suspend()
  const cache = openCache(client, { cluster: 'test' })
  const view = cache.room(name)
  await Promise.all([view, cache.conversations, cache.failed, cache.blocked].map(({ loaded }) => loaded))
  return { client, cache, view, profiles: profilesOf(client) }
}

async function fill(t, { client, cache, view, profiles }) {
  const [room, bob] = [client.room(name), (await join(t, 'bob')).room(name)]
  client.resume()
  await bob.create('members').committed
  await assert.rejects(room.send('too early').committed)
  await room.join().committed
  await profiles.set({ name: 'Alice' })
  cache.storeBlocked(['mallory'])
  const { seq } = await room.send('root', { metadata: { order: 42 } }).committed
  await room.edit(seq, 'edited').committed
  for (const mark of [{ pinned: true }, { archived: true }, { notify: 'mentions' }, { muted: new Date(Date.now() + 3_600_000) }]) await room.mark(mark).committed
  await Promise.all([bob.set('title', 'Title'), bob.react(seq, 'a'), bob.pin(seq), bob.send('reply', { thread: seq })].map((sent) => sent.committed))
  const last = await bob.send('last', { mentions: [user], replyTo: seq }).committed
  await until(view, (state) => state.head >= last.seq)
  await until(cache.conversations, (state) => state.conversations[0]?.last?.text === 'last')
  await client.suspend()
  assert.ok(await room.send('unsent').stored)
  await cache.flush()
  client.close()
}

async function read({ client, cache, view, profiles }) {
  const stored = {
    messages: view.state.messages,
    head: view.state.head,
    conversations: cache.conversations.state.conversations,
    failed: cache.failed.state.map(({ event, error }) => [event, error.code]),
    blocked: [...cache.blocked.state],
    name: profiles.peek(user)?.name,
    unsent: client.outgoing().map(({ id }) => id),
  }
  await cache.flush()
  client.close()
  return stored
}

/** Requires `got` to equal `want`, except for added properties. */
function assertContains(got, want, path) {
  if (Object(want) !== want || want instanceof Date) return assert.deepEqual({ [path]: got }, { [path]: want })
  if (Array.isArray(want)) assertContains(got?.length, want.length, `${path}.length`)
  for (const [key, value] of Object.entries(want)) assertContains(got?.[key], value, `${path}.${key}`)
}

test('the cache and the outbox of the last release open from IndexedDB', { timeout: 60_000 }, async (t) => {
  await fill(t, await start(t, released))
  const want = await read(await start(t, released))
  for (const [key, value] of Object.entries(want)) assert.ok(value?.length ?? value, `the release has not stored ${key}`)
  for (const run of ['first start', 'second start']) assertContains(await read(await start(t, current)), want, run)
})
