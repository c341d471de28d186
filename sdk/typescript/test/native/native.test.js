// Runs the SDK against a cluster with only the globals that React Native has, and without polyfills.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import test from 'node:test'
import { fresh, servers, tokenOf } from '../mesh.js'
import { SlowStorage } from '../storage.js'
import { loadNative } from './runtime.js'

execFileSync(process.env.STARLING_BIN, ['push', 'setup', 'webpush', '--subject', 'mailto:ops@example.com'])

const timeout = 60_000
const start = () => loadNative('starling', 'streams', 'profiles', 'blocks', 'search', 'push')
const { sdk, Blob: NativeBlob, AbortController: NativeAbortController } = start()
const text = 'Grüße, 世界 🦜 100%\n'

async function join(t, user, options = {}, { connect } = sdk) {
  const client = await connect({ servers, getToken: () => tokenOf(user), ...options })
  t.after(() => client.close())
  return client
}

test('messages arrive over WebSocket, the only available transport', { timeout }, async (t) => {
  const [alice, bob] = [await join(t, fresh('älice')), await join(t, 'bob')]
  const name = sdk.directRoom(alice.user, bob.user)
  await alice.room(name).send(text).committed
  const received = bob.room(name).once('event')
  await bob.room(name).subscribe({ after: 0 })
  assert.equal((await received).content, text)
  assert.deepEqual([alice.node.transport, sdk.serverSentEvents().available, sdk.webTransport().available], ['websocket', false, false])
  assert.ok(await alice.ping() >= 0)
})

test('messages from the background survive a restart of the app', { timeout }, async (t) => {
  const [storage, name] = [new SlowStorage(), fresh('native')]
  const before = await join(t, 'alice', { storage })
  await before.suspend()
  before.resume()
  await before.room(name).send('first').committed
  await before.suspend()
  for (const content of [text, 'last']) assert.equal(await before.room(name).send(content).stored, true)
  before.close()

  const after = await join(t, 'alice', { storage }, start().sdk)
  await Promise.all(after.outgoing().map((message) => message.committed))
  const { events } = await after.room(name).messages({ linearizable: true })
  assert.deepEqual(Array.from(events, (event) => event.content), ['first', text, 'last'])
})

test('aborted and closed calls reject with an error, although signals have no reason', { timeout }, async (t) => {
  const alice = await join(t, 'alice')
  await alice.suspend()
  const stop = new NativeAbortController()
  const [aborted, waiting] = [alice.room('lobby').messages({ signal: stop.signal }), alice.room('lobby').messages()]
  stop.abort()
  await assert.rejects(aborted, { name: 'AbortError' })
  alice.close()
  await assert.rejects(waiting, { name: 'StarlingError', code: 'closed' })
})

test('a file is uploaded from a blob without arrayBuffer', { timeout }, async (t) => {
  const room = (await join(t, 'alice')).room(fresh('native'))
  const file = await room.upload(new NativeBlob([text.repeat(10_000)], { type: 'text/plain' }), { name: 'größe.txt' })
  const { url, name } = await room.file(file.file_id)
  assert.deepEqual([name, await (await fetch(url)).text()], ['größe.txt', text.repeat(10_000)])
})

test('a streamed message is written and read', { timeout }, async (t) => {
  const room = (await join(t, 'alice')).room(fresh('native'))
  await room.subscribe()
  const [opened, writer] = await Promise.all([room.once('event'), sdk.openStream(room)])
  const reader = sdk.readStream(room, opened)
  writer.append(text)
  for await (const snapshot of reader) if (snapshot.state === 'open' && snapshot.text === text) await writer.pipe(['end'])
  assert.equal((await reader.done).text, `${text}end`)
})

test('profiles, search, blocking and push devices work', { timeout }, async (t) => {
  const alice = await join(t, fresh('alice'))
  const pixel = Buffer.from('R0lGODlhAQABAIAAAP///wAAACH5BAEAAAAALAAAAAABAAEAAAICRAEAOw==', 'base64')
  await sdk.profilesOf(alice).set({ name: 'Zoë' })
  const { name, avatar } = await sdk.profilesOf(alice).setAvatar(new NativeBlob([pixel]))
  assert.deepEqual([name, (await fetch(avatar)).status], ['Zoë', 200])

  const room = fresh('native')
  await alice.room(room).send('🦜 starling').committed
  const [hit] = (await sdk.searchPage(alice, 'starling', { room, linearizable: true })).hits
  assert.equal(sdk.splitHighlights(hit).find((part) => part.match).text, 'starling')

  await sdk.blockUser(alice, 'mallory')
  assert.ok((await sdk.watchBlocks(alice)).has('mallory'))
  assert.equal(sdk.pushSupported(), false)
  assert.equal((await sdk.registerDevice(alice, { device: 'phone', provider: 'other', address: 'token' })).device, 'phone')
})
