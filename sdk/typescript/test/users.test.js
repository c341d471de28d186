// Tests profiles, blocking and push devices against real nodes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { blockUser, listBlocks, reportMessage, unblockUser, watchBlocks } from '../dist/blocks.js'
import { profilesOf } from '../dist/profiles.js'
import { listDevices, registerDevice, unregisterDevice, vapidKey } from '../dist/push.js'
import { directRoom, inboxOf } from '../dist/starling.js'
import { fresh, join, servers } from './mesh.js'
import { Wire } from './wire.js'

const timeout = 30_000

/** Resolves with the first change that passes a test. */
const change = (source, wanted) => new Promise((resolve) => source.onChange((value) => wanted(value) && resolve(value)))

/** Returns a list that collects the frames with this text that the client sends from now on. */
function framesWith(wire, text) {
  const frames = []
  wire.said = (frame) => Buffer.from(frame).includes(text) && frames.push(frame)
  return frames
}

test('the lookups of one tick share a request, and an invalid ID fails alone', { timeout }, async (t) => {
  const wire = new Wire()
  const [author, reader] = [await join(t, fresh('author')), await join(t, fresh('reader'), { transports: [wire] })]
  const profiles = profilesOf(reader)
  await profilesOf(author).set({ name: 'Zoë 🦜', fields: { team: 'design' } })
  while (!(await profiles.get(author.user)).known); // a replica may lag

  const requests = framesWith(wire, 'users.profiles')
  const strangers = Array.from({ length: 201 }, () => fresh('nobody'))
  const [known, ...unknown] = await profiles.getAll([author.user, ...strangers, strangers[0]])
  assert.deepEqual([known.name, known.fields], ['Zoë 🦜', { team: 'design' }])
  assert.deepEqual(unknown.map((p) => [p.user, p.known, p.name]), [...strangers, strangers[0]].map((user) => [user, false, '']))
  assert.equal(requests.length, 2, 'the cached user needs none, and a request holds 200')

  const results = await Promise.allSettled([fresh('nobody'), 'x'.repeat(1000), fresh('nobody')].map((user) => profiles.get(user)))
  assert.deepEqual(results.map((r) => r.reason?.code), [undefined, 'bad_request', undefined])
})

test("profiles change live, also after a reconnect, and leave the application's watch list alone", { timeout }, async (t) => {
  const wire = new Wire()
  const [author, friend] = [await join(t, fresh('author'), { servers: [...servers].reverse() }), await join(t, fresh('friend'))]
  const reader = await join(t, fresh('reader'), { transports: [wire] })
  const seen = []
  reader.on('presence', ({ user, state }) => seen.push([user, state]))
  const until = async (user, state) => { while (seen.findLast(([u]) => u === user)?.[1] !== state) await reader.once('presence') }
  reader.present('online', [friend.user])
  author.present('online')

  const profiles = profilesOf(reader)
  const rename = (name) => Promise.all([change(profiles, (p) => p.name === name), profilesOf(author).set({ name })])
  assert.equal(profiles.peek(author.user), undefined)
  await change(profiles, (p) => p.user === author.user)
  await rename('first')
  wire.cut()
  await rename('second')
  assert.equal(profiles.peek(author.user).name, 'second')

  friend.present('away')
  await until(friend.user, 'away')
  assert.ok(seen.every(([user]) => user === friend.user))

  // The node already reports this user for the cache, and does not repeat the state.
  reader.present('online', [author.user])
  await until(author.user, 'online')
  reader.present('online', [])
  await rename('third')
})

test('an avatar is uploaded, served and removed, and the user is listed', { timeout }, async (t) => {
  const client = await join(t, fresh('painter'))
  const profiles = profilesOf(client)
  const gif = Buffer.from('R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=', 'base64')
  const { avatar } = await profiles.setAvatar(new Blob([gif]))
  const response = await fetch(avatar)
  assert.match(`${response.status} ${response.headers.get('content-type')}`, /^200 image\//)
  await assert.rejects(profiles.setAvatar(new Blob(['no image'])), { code: 'bad_request' })
  await assert.rejects(profiles.setAvatar(new Blob([new Uint8Array(100_000)])), { code: 'too_large', message: /avatar of 100000 bytes/ })
  assert.equal((await profiles.set({ avatar: '' })).avatar, '')

  let page
  do page = await profiles.list({ query: client.user, limit: 5 })
  while (page.users.length === 0) // a replica may lag
  assert.deepEqual([page.users[0].user, page.users[0].known], [client.user, true])
})

test('a block list follows changes on another device, from before the inbox exists', { timeout }, async (t) => {
  const [name, wire] = [fresh('blocker'), new Wire()]
  const [phone, laptop, pest] = [await join(t, name, { device: 'phone' }), await join(t, name, { transports: [wire] }), await join(t, fresh('pest'))]
  const blocks = await watchBlocks(laptop)
  assert.equal(blocks.users.size, 0)
  await Promise.all([change(blocks, (users) => users.has(pest.user)), blockUser(phone, pest.user)])
  await assert.rejects(pest.room(directRoom(name, pest.user)).send('hello').committed, { code: 'forbidden' })
  assert.deepEqual([...(await watchBlocks(phone)).users], [pest.user])
  const [{ user, since }] = await listBlocks(phone)
  assert.ok(user === pest.user && Date.now() - since < timeout)
  assert.deepEqual((await phone.room(inboxOf(name)).messages({ linearizable: true })).events, [], 'a record is no conversation')

  // While the laptop is away, one record is replaced twice. The profile's record is in another collection.
  wire.dead = true
  wire.cut()
  await profilesOf(phone).set({ name: 'Blocker' })
  await blockUser(phone, 'briefly')
  await unblockUser(phone, 'briefly')
  await unblockUser(phone, pest.user)
  await blockUser(phone, 'last')
  wire.dead = false
  assert.deepEqual([...await change(blocks, (users) => users.has('last'))], ['last'])

  const room = pest.room(fresh('reported'))
  const { seq } = await room.send('buy now').committed
  await reportMessage(phone, room.name, seq, 'spam')
  await assert.rejects(reportMessage(phone, room.name, seq, ''), { code: 'bad_request' })
})

test('the inbox has the visibility of presence', { timeout }, async (t) => {
  const client = await join(t, fresh('shy'))
  for (const visibility of ['rooms', 'nobody', 'everyone']) {
    await client.setVisibility(visibility).committed
    assert.equal((await client.room(inboxOf(client.user)).messages({ linearizable: true })).visibility, visibility)
  }
})

test('a device is registered, listed and removed', { timeout }, async (t) => {
  const client = await join(t, fresh('traveller'))
  assert.equal(Buffer.from(await vapidKey(client), 'base64url').length, 65)
  await registerDevice(client, { device: 'phone', provider: 'other', address: 'token-1' })
  await registerDevice(client, { device: 'phone', provider: 'other', address: 'token-2' })
  await assert.rejects(registerDevice(client, { device: 'tab', provider: 'webpush', address: 'no URL' }), { code: 'bad_request' })
  assert.deepEqual((await listDevices(client)).map(({ device, address }) => [device, address]), [['phone', 'token-2']])
  await unregisterDevice(client, 'phone')
  assert.deepEqual(await listDevices(client), [])
})
