// Tests early copies in the list of pending events, in virtual time and with a mock node.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { connect } from '../dist/starling.js'

/** Field numbers of the schema. */
const frameField = { hello: 2, welcome: 3, error: 4, follow: 8, followed: 9, events: 11, pending: 25 }
const followField = { pending: 9, early: 12 }

/** Encodes a message from pairs of a field number and a number, a string or a message. */
function encode(...fields) {
  const writer = new BinaryWriter()
  for (const [field, value] of fields) {
    if (typeof value === 'number') writer.tag(field, WireType.Varint).uint32(value)
    else writer.tag(field, WireType.LengthDelimited).bytes(typeof value === 'string' ? Buffer.from(value) : value)
  }
  return writer.finish()
}

/** Returns the fields of a message by their numbers. */
function decode(bytes) {
  const fields = new Map()
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
    const [field, type] = reader.tag()
    fields.set(field, type === WireType.Varint ? reader.uint32() : reader.bytes())
  }
  return fields
}

/** Encodes the message that is written as "user:id". */
function message(name, seq = 0) {
  const [user, id] = name.split(':')
  return encode([1, seq], [2, user], [3, 1], [5, `text of ${id}`], [7, id])
}

const settle = () => new Promise(setImmediate)

/** Confirms every subscription, and otherwise sends only what the test asks for. */
class MockNode {
  name = 'mock'
  available = true
  /** The fields of each Follow. */
  follows = []
  #follow = 0
  #head = 0
  #push

  async dial(_, listener) {
    this.#push = listener.stream()
    this.cut = () => listener.closed(0, 'cut')
    return { unsent: 0, send: (frame) => this.#answer(decode(frame.subarray(6))), close() {} }
  }

  #answer(frame) {
    if (frame.has(frameField.hello)) this.#send(frame.get(1), 'welcome')
    if (!frame.has(frameField.follow)) return
    this.#follow = frame.get(1)
    this.follows.push(decode(frame.get(frameField.follow)))
    queueMicrotask(() => this.#send(this.#follow, 'followed', [1, 1], [2, this.#head], [3, 1]))
  }

  #send(id, body, ...fields) {
    const frame = Buffer.concat([Buffer.of(1, 0, 0, 0, 0, 0), encode([1, id], [frameField[body], encode(...fields)])])
    frame.writeUInt32BE(frame.length - 6, 2)
    this.#push(frame)
  }

  copy(...names) { this.#send(0, 'pending', [1, this.#follow], ...names.map((name) => [2, message(name)]), [4, 1]) }
  endCopy(name) { this.#send(0, 'pending', [1, this.#follow], [3, message(name)], [4, 1]) }
  queue(name) { this.#send(0, 'pending', [1, this.#follow], [2, message(name)]) }
  endQueued(name, seq) { this.#send(0, 'pending', [1, this.#follow], [3, message(name, seq)]) }
  commit(name) { this.#send(0, 'events', [1, this.#follow], [2, message(name, ++this.#head)]) }
  refuse(code) { this.#send(this.#follow, 'error', [1, code]) }
}

async function subscribe(t, options) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] })
  const node = new MockNode()
  const client = await connect({ servers: 'node.invalid:1', guestOf: 'shop', heartbeatMs: 600_000, transports: [node] })
  t.after(() => client.close())
  const [room, lists, events] = [client.room('lobby'), [], []]
  room.on('pending', (list) => lists.push(list))
  room.on('event', (event) => events.push(event))
  await room.subscribe(options)
  const listed = () => lists.at(-1).map(({ user, id, early }) => `${early ? 'copy' : 'queued'} ${user}:${id}`)
  return { node, room, lists, events, listed }
}

for (const options of [{}, { pending: true }, { early: true }, { pending: true, early: true }]) {
  test(`a subscription with ${JSON.stringify(options)} asks for nothing else`, async (t) => {
    const { node } = await subscribe(t, options)
    assert.deepEqual(Object.keys(followField).filter((name) => node.follows[0].has(followField[name])), Object.keys(options))
  })
}

test('the event of the same user and ID replaces a copy, and is delivered once', async (t) => {
  const { node, lists, events, listed } = await subscribe(t, { early: true })
  node.copy('ann:1', 'bob:1')
  const { content, seq, msgId } = lists.at(-1)[0]
  assert.deepEqual([listed(), content, seq, msgId, events], [['copy ann:1', 'copy bob:1'], 'text of 1', 0, '', []])

  node.commit('bob:1')
  assert.deepEqual(listed(), ['copy ann:1'])
  assert.deepEqual(events.map(({ user, seq, early }) => [user, seq, early]), [['bob', 1, undefined]])
})

test('a copy that arrives after its event is ignored', async (t) => {
  const { node, listed } = await subscribe(t, { early: true })
  node.commit('ann:1')
  node.copy('ann:1', 'ann:2')
  assert.deepEqual(listed(), ['copy ann:2'])
})

test('a copy goes when its commit fails, and the copy of the resend has its own 15 s', async (t) => {
  const { node, listed } = await subscribe(t, { early: true })
  node.copy('ann:1')
  t.mock.timers.tick(3000)
  node.endCopy('ann:1')
  assert.deepEqual(listed(), [])

  node.copy('ann:1')
  t.mock.timers.tick(14_999)
  assert.deepEqual(listed(), ['copy ann:1'])
  t.mock.timers.tick(1)
  assert.deepEqual(listed(), [])
})

test('a copy outlasts a reconnection, unlike a queued send', async (t) => {
  const { node, listed } = await subscribe(t, { pending: true, early: true })
  node.copy('ann:1')
  node.queue('bob:1')
  node.cut()
  for (let step = 0; step < 50 && node.follows.length < 2; step++) {
    t.mock.timers.tick(100)
    await settle()
  }
  assert.deepEqual([node.follows[1].get(followField.early), listed()], [1, ['copy ann:1']])
  node.commit('ann:1')
  assert.deepEqual(listed(), [])
})

for (const steps of [['queue', 'copy'], ['copy', 'queue']]) {
  test(`a queued send outranks its copy: ${steps.join(', ')}`, async (t) => {
    const { node, listed } = await subscribe(t, { pending: true, early: true })
    for (const step of steps) node[step]('ann:1')
    node.endCopy('ann:1')
    t.mock.timers.tick(20_000)
    assert.deepEqual(listed(), ['queued ann:1'])
    node.endQueued('ann:1', 1)
    node.commit('ann:1')
    assert.deepEqual(listed(), [])
  })
}

test('copies go when the reader loses the room', async (t) => {
  const { node, listed } = await subscribe(t, { early: true })
  node.copy('ann:1')
  node.refuse('not_member')
  assert.deepEqual(listed(), [])
})

test('a replaced subscription reports nothing more', async (t) => {
  const { node, room, listed } = await subscribe(t, { early: true })
  node.copy('ann:1')
  t.mock.timers.tick(10_000)
  await room.subscribe({ early: true })
  node.copy('ann:2')
  t.mock.timers.tick(10_000)
  assert.deepEqual(listed(), ['copy ann:2'])
})

test('the list keeps the newest 1,000 copies', async (t) => {
  const { node, listed } = await subscribe(t, { early: true })
  node.copy(...Array.from({ length: 1001 }, (_, i) => `ann:${i}`))
  assert.deepEqual([listed().length, listed()[0]], [1000, 'copy ann:1'])
})
