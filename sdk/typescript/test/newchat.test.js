import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect, directRoom } from '../dist/starling.js'
import { uploadQueueOf } from '../dist/uploads.js'

/** Fields of Frame. */
const fields = { 5: 'publish', 7: 'create', 8: 'follow', 12: 'history' }
/** Allows 16 requests in flight. */
const welcome = Uint8Array.of(1, 0, 0, 0, 0, 8, 8, 1, (3 << 3) | 2, 4, (8 << 3) | 2, 2, 4 << 3, 16)

const settle = () => new Promise(setImmediate)

/** Connects to a node that responds only to Hello. `sent` returns the kinds of the frames that name a room. */
async function connectToSilentNode(t) {
  const frames = []
  const dial = async (_, listener) => {
    const push = listener.stream()
    return { unsent: 0, send: (frame) => frames.push(frame) === 1 && push(welcome), close() {} }
  }
  const client = await connect({ servers: 'node.invalid:1', guestOf: 'shop', transports: [{ name: 'fake', available: true, dial }] })
  t.after(() => client.close())
  return { client, sent: (room) => frames.filter((frame) => Buffer.from(frame).includes(room)).map((frame) => fields[frame[8] >> 3]) }
}

test('a first message leaves before its room has loaded', async (t) => {
  const { client, sent } = await connectToSilentNode(t)
  const room = client.room(directRoom('ann', 'kim'))
  room.messages().catch(() => {})
  room.subscribe().catch(() => {})
  await settle()
  uploadQueueOf(client).send(room.name, 'hello', []) // as the kit's composer does
  await settle()
  assert.deepEqual(sent(room.name).sort(), ['follow', 'history', 'publish'])
})

test('sends follow the creation of their room without waiting for its ack', async (t) => {
  const { client, sent } = await connectToSilentNode(t)
  const room = client.room('crew')
  room.create('group')
  room.set('title', 'The crew')
  room.send('hello')
  await settle()
  assert.deepEqual(sent('crew'), ['create', 'publish', 'publish'])
})
