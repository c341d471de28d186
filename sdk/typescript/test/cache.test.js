// Tests what the transcripts in sdk/conformance/offline do not cover.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import test from 'node:test'
import { IDBFactory } from 'fake-indexeddb'
import { clearCache, openCache } from '../dist/cache.js'
import { profilesOf } from '../dist/profiles.js'
import { connect, fetchToken, open } from '../dist/starling.js'
import { changesAccess } from '../src/cache/fold.ts'
import { app, fresh, join, servers, tokenOf } from './mesh.js'
import { SlowStorage } from './storage.js'

const timeout = 120_000
const texts = (state) => state.messages.map((message) => message.content)
const plain = (value) => JSON.parse(JSON.stringify(value))

async function until(view, condition = () => true) {
  await view.loaded
  while (!condition(view.state)) await new Promise((resolve) => view.subscribe(resolve))
  return view.state
}

/** One user's storage. Each call of `tab` starts a client on it, which stays offline until it is resumed. */
function device(t) {
  const [user, name, storage] = [fresh('user'), fresh('cached'), new SlowStorage()]
  const key = () => [...storage.values.keys()].find((stored) => stored.endsWith(name))
  async function tab(options) {
    const client = await open({ servers, app, user, storage, getToken: () => tokenOf(user) })
    t.after(() => client.close())
    void client.suspend()
    const cache = openCache(client, { cluster: 'test', storage, ...options })
    const [room, view] = [client.room(name), cache.room(name)]
    async function commit(message) {
      client.resume()
      const { seq } = await message.committed
      await until(view, (state) => state.current && state.head >= seq)
      await cache.flush()
      return seq
    }
    return { client, cache, room, view, commit }
  }
  /** Stores one message, and then changes the stored value. */
  async function prepare(change) {
    const { client, cache, room, commit } = await tab()
    await commit(room.send('hello'))
    client.close()
    await client.once('state')
    await cache.flush()
    const value = JSON.parse(storage.values.get(key()))
    change(value)
    storage.values.set(key(), JSON.stringify(value))
  }
  return { user, storage, key, tab, prepare }
}

test('every field of the folded messages equals the page, also after a restart', { timeout }, async (t) => {
  const { tab } = device(t)
  const { room, view, commit } = await tab()
  await commit(room.create('open'))
  const seq = await commit(room.send('root', { mentions: ['bob'], metadata: { time: 'not a date' } }))
  const bob = (await join(t, 'bob')).room(room.name)
  const changes = [
    () => bob.send('erased'), () => room.edit(seq, 'edited'), () => room.react(seq, 'a'), () => bob.react(seq, 'a'), () => room.unreact(seq, 'a'),
    () => room.pin(seq), () => room.send('reply', { thread: seq, alsoInRoom: true }), () => room.set('title', 'Title'),
    () => room.edit(seq, 'again', { mentions: [], metadata: {} }), () => room.delete(seq),
    () => room.publish({ kind: 'recall', target: 1, upto: seq + 9, subject: 'bob' }),
  ]
  for (const change of changes) {
    await commit(change())
    assert.deepEqual(plain(view.state.messages), plain((await room.messages({ linearizable: true })).events), String(change))
  }
  assert.deepEqual((await until((await tab()).view)).messages, (await room.messages({ linearizable: true })).events)
})

test('a tab neither moves the cursor back, nor writes after a sign-out', { timeout }, async (t) => {
  const { user, storage, key, tab } = device(t)
  const ahead = await tab()
  await ahead.commit(ahead.room.send('one'))
  const behind = await tab()
  await behind.view.loaded
  await ahead.commit(ahead.room.send('two'))
  const value = JSON.parse(storage.values.get(key()))
  value.data.head = 99 // as a third tab would
  storage.values.set(key(), JSON.stringify(value))
  await behind.commit(behind.room.send('three'))
  assert.equal(JSON.parse(storage.values.get(key())).data.head, 99)

  await clearCache({ cluster: 'test', app, user, storage })
  await ahead.commit(ahead.room.send('four'))
  assert.deepEqual([...storage.values.keys()].filter((name) => name.startsWith('starling.cache.')), [])
})

for (const [name, change] of Object.entries({
  'an unknown version': (value) => value.version++,
  'another shape': (value) => value.data.messages.push(null),
  'too great an age': (value) => Object.assign(value.data, { synced: 1 }),
})) {
  test(`a room of ${name} is deleted offline`, { timeout }, async (t) => {
    const { key, tab, prepare } = device(t)
    await prepare(change)
    assert.deepEqual([texts(await until((await tab()).view)), key()], [[], undefined])
  })
}

for (const [name, change] of Object.entries({
  'another epoch': (data) => data.epoch++,
  'a cursor past the head': (data) => data.head++,
  'a former room of the same name': (data) => Object.assign(data.messages[0], { msgId: 'other' }),
})) {
  test(`the messages of ${name} are replaced`, { timeout }, async (t) => {
    const { storage, key, tab, prepare } = device(t)
    await prepare(({ data }) => {
      data.messages[0].content = 'lost text'
      change(data)
    })
    const { client, cache, view } = await tab()
    assert.deepEqual(texts(await until(view)), ['lost text'])
    client.resume()
    assert.deepEqual(texts(await until(view, (state) => state.current)), ['hello'])
    await cache.flush()
    assert.doesNotMatch(storage.values.get(key()), /lost text/)
  })
}

test('names and failed messages survive a restart', { timeout }, async (t) => {
  const { user, tab } = device(t)
  const first = await tab()
  await (await join(t, 'bob')).room(first.room.name).create('members').committed
  first.client.resume()
  await profilesOf(first.client).set({ name: 'Alice' })
  const { id } = first.room.send('too early')
  await until(first.cache.failed, (failed) => failed.length > 0)
  await first.client.suspend()

  const { client, cache, room, view, commit } = await tab()
  await view.loaded
  const [{ event, error }] = cache.failed.state
  assert.deepEqual([profilesOf(client).peek(user).name, error.code], ['Alice', 'not_member'])
  room.join()
  await commit(cache.retry(event))
  assert.deepEqual([view.state.messages.at(-1).id, cache.failed.state], [id, []])
})

test('a join of many users changes the access of each', () => {
  const join = { kind: 'join', user: 'ann', users: ['ann', 'ben'] }
  assert.deepEqual(['ann', 'ben', 'cid'].map((user) => changesAccess(join, user)), [true, true, false])
})

test('the block list loads before the messages, and does not replace a newer one', { timeout }, async (t) => {
  const { tab } = device(t)
  const first = await tab()
  first.cache.storeBlocked(['bob'])
  await first.cache.flush()
  const second = await tab()
  await second.view.loaded
  assert.deepEqual([...second.cache.blocked.state], ['bob'])

  const { cache } = await tab()
  cache.storeBlocked([])
  await cache.flush()
  assert.deepEqual([cache.blocked.state.size, (await until((await tab()).cache.blocked)).size], [0, 0])
})

test('a tab that writes after a sign-out does not create the database again', { timeout }, async (t) => {
  globalThis.indexedDB = new IDBFactory()
  t.after(() => Reflect.deleteProperty(globalThis, 'indexedDB'))
  const errors = []
  const { client, cache } = await device(t).tab({ storage: undefined, onError: (error) => errors.push(error) })
  const databasesAfterWrite = async (user) => {
    cache.storeBlocked([user])
    await cache.flush()
    return (await indexedDB.databases()).length
  }
  assert.equal(await databasesAfterWrite('bob'), 1)
  await clearCache({ cluster: 'test', app, user: client.user })
  assert.deepEqual([await databasesAfterWrite('carol'), errors], [0, []])
})

test('a full storage is reported, and bad options are refused', { timeout }, async (t) => {
  const errors = []
  const storage = Object.assign(new SlowStorage(), { setItem: () => Promise.reject(new Error('quota')) })
  const { client, room, view, commit } = await device(t).tab({ storage, onError: (error) => errors.push(error) })
  await commit(room.send('hello'))
  assert.deepEqual([texts(view.state), errors[0].cause.message], [['hello'], 'quota'])
  assert.throws(() => openCache(client, { cluster: 'test', storage }), /already has a cache/)
  const bob = await join(t, 'bob')
  assert.throws(() => openCache(bob, { cluster: 'test', storage, maxMessages: 201 }), /invalid maxMessages 201/)
  assert.throws(() => openCache(bob, { cluster: 'test' }), /no IndexedDB/)
  await assert.rejects(open({ servers, app, user: 7, getToken: () => '' }), { code: 'bad_request' })
})

test('a failing token endpoint is retried from the start, until it says that the user is signed out', { timeout }, async (t) => {
  const responses = [[502, '<html>'], [200, '<html>'], [200, `${tokenOf('alice')}\n`]]
  const server = createServer((_, response) => {
    const [status, body] = responses.shift() ?? [401, '']
    response.writeHead(status, { connection: 'close' }).end(body)
  }).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  const [errors, getToken] = [[], () => fetchToken(`http://127.0.0.1:${server.address().port}`)]
  await join(t, 'alice', { getToken, onConnectError: (error) => errors.push(error.message) })
  assert.deepEqual(errors, ['getToken failed: the token endpoint returned HTTP 502', 'getToken failed: the result is not a JWT'])
  await assert.rejects(connect({ servers, getToken }), { code: 'unauthenticated' })
  assert.equal((await (await open({ servers, getToken, app, user: 'alice' })).once('end')).code, 'unauthenticated')
})
