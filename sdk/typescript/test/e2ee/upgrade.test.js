// A device keeps what an earlier release stored, and shares rooms with devices that still run that release.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { directRoom } from '../../dist/starling.js'
import { distOf, released } from '../released.js'
import { addMember, disconnect, fresh, openDevice, read, readBy, send, startNode, test, texts } from './harness.js'

/** @type {(dist: URL) => Promise<object>} */
const load = async (dist) => ({ ...(await import(`${dist}starling.js`)), ...(await import(`${dist}e2ee.js`)) })
// 0.5.0 stays, because it is the only release whose devices know no reports, invitees or backups.
const releases = { 'the last release': await load(released), '0.5.0': await load(distOf('290d002f')) }
// 0.6.0 is the first release that made backups.
const withBackups = { 'the last release': releases['the last release'], '0.6.0': await load(distOf('680a5345')) }
const node = await startNode()
after(() => node.stop())

/** @type {(name: string, run: (t: import('node:test').TestContext, sdk: object) => Promise<void>) => void} */
function testReleases(name, run) {
  for (const [release, sdk] of Object.entries(releases)) test(`${release}: ${name}`, (t) => run(t, sdk))
}

testReleases('its keys, history and outbox open', async (t, sdk) => {
  const room = fresh('room')
  const [alice, bob] = await Promise.all(['alice', 'bob'].map((user) => openDevice(t, node, fresh(user), { sdk })))
  await alice.e2ee.create(room)
  await addMember(room, alice, bob)
  await send(alice, room, 'read')
  assert.deepEqual(await texts(bob, room), ['read'])
  await bob.client.suspend()
  assert.ok(await bob.room(room).send('unsent').stored)
  bob.client.close()
  await send(alice, room, 'missed')

  const upgraded = await openDevice(t, node, bob.user, { indexedDB: bob.indexedDB })
  assert.equal(upgraded.id, bob.id)
  await send(upgraded, room, 'upgraded')
  for (const tab of [upgraded, alice]) assert.deepEqual(await texts(tab, room), ['read', 'missed', 'unsent', 'upgraded'])
})

testReleases('its device shares a room with invitees, reports and renewed devices', async (t, sdk) => {
  const room = fresh('room')
  const [alice, bob] = await Promise.all(['alice', 'bob'].map((user) => openDevice(t, node, fresh(user))))
  const [old, invitee] = await Promise.all(['old', 'invitee'].map((user) => openDevice(t, node, fresh(user), { sdk })))
  await old.e2ee.create(room)
  for (const member of [alice, bob]) await addMember(room, old, member)
  await old.room(room).invite(invitee.user).committed
  const { seq } = await send(alice, room, 'new')
  await send(old, room, 'old')
  await invitee.room(room).join().committed
  const phone = await openDevice(t, node, bob.user)
  await read(phone, room)
  const [renewed] = await disconnect(t, node, [alice])
  await send(renewed, room, 'renewed')
  await send(invitee, room, 'joined')
  for (const tab of [old, invitee, renewed]) assert.deepEqual(await texts(tab, room), ['new', 'old', 'renewed', 'joined'])
  assert.ok(!(await readBy(renewed, room, seq)).includes(bob.user))
})

testReleases('its device reads and writes a direct room that has become encrypted', async (t, sdk) => {
  const [alice, old] = [await openDevice(t, node, fresh('alice')), await openDevice(t, node, fresh('old'), { sdk })]
  const room = directRoom(alice.user, old.user)
  await send(old, room, 'plain')
  await alice.e2ee.encrypt(room)
  await send(alice, room, 'new')
  assert.equal((await texts(old, room)).at(-1), 'new')
  await send(old, room, 'old')
  assert.deepEqual(await texts(alice, room), ['plain', 'new', 'old'])
})

testReleases('what it has decrypted goes into a backup', async (t, sdk) => {
  const [room, old] = [fresh('room'), await openDevice(t, node, fresh('bob'), { sdk })]
  await old.e2ee.create(room)
  await send(old, room, 'early')
  old.client.close()
  const { e2ee } = await openDevice(t, node, old.user, { indexedDB: old.indexedDB })
  const key = await e2ee.enableBackup()
  await e2ee.saveBackup()
  const phone = await openDevice(t, node, old.user)
  await phone.e2ee.restoreBackup(key)
  assert.deepEqual(await texts(phone, room), ['early'])
})

for (const [release, sdk] of Object.entries(withBackups)) {
  test(`a backup of ${release} is restored`, async (t) => {
    const [room, old] = [fresh('room'), await openDevice(t, node, fresh('bob'), { sdk })]
    await old.e2ee.create(room)
    await send(old, room, 'saved')
    const key = await old.e2ee.enableBackup()
    await old.e2ee.saveBackup()
    old.client.close()
    const phone = await openDevice(t, node, old.user)
    await phone.e2ee.restoreBackup(key)
    assert.deepEqual(await texts(phone, room), ['saved'])
  })
}
