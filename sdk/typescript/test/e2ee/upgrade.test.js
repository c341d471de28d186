// A device keeps what the last release stored, and shares rooms with devices that still run that release.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { released } from '../released.js'
import { addMember, fresh, openDevice, send, startNode, test, texts } from './harness.js'

const sdk = { ...(await import(`${released}starling.js`)), ...(await import(`${released}e2ee.js`)) }
const node = await startNode()
after(() => node.stop())

test('the keys, the history and the outbox of the last release open', async (t) => {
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
