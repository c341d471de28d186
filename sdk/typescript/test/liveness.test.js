import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../dist/starling.js'

/** Fields of Frame. */
const [welcome, refresh, ping, pong, expiring] = [3, 17, 21, 22, 26]

/** Encodes a frame with an empty body. */
function frame(id, field) {
  const payload = [8, id, (field << 3) | 2, ...(field < 16 ? [] : [1]), 0]
  return Uint8Array.of(1, 0, 0, 0, 0, payload.length, ...payload)
}

const settle = () => new Promise(setImmediate)

/** Connects a guest, in virtual time, to a node that responds only to Hello. */
async function connectGuest(t, options = { heartbeatMs: 600_000 }) {
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout', 'Date'] })
  const node = { closed: false, requests: [] }
  const dial = async (_, listener) => {
    node.push = listener.stream()
    const send = (request) => node.requests.push(request) === 1 && node.push(frame(1, welcome))
    return { unsent: 0, send, close: () => { node.closed = true } }
  }
  const client = await connect({ servers: 'node.invalid:1', guestOf: 'shop', ...options, transports: [{ name: 'fake', available: true, dial }] })
  t.after(() => client.close())
  return { client, node }
}

for (const [name, pieces, seconds] of [['a silent node', 0, 3], ['a node that stops within a slow frame', 6, 18]]) {
  test(`${name} is left after ${seconds} s`, async (t) => {
    const { client, node } = await connectGuest(t)
    const failed = assert.rejects(client.ping(), { code: 'unavailable' })
    await settle()
    for (let second = 0; second < seconds; second++) {
      assert.equal(node.closed, false, `after ${second} s`)
      if (second < pieces) node.push(frame(0, expiring).subarray(second, second + 1))
      t.mock.timers.tick(1000)
    }
    assert.equal(node.closed, true)
    await failed
  })
}

test('an idle client pings after 10 s of silence, and leaves a dead node within 15 s', async (t) => {
  const { client, node } = await connectGuest(t, {})
  const pass = async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      t.mock.timers.tick(1000)
      await settle()
    }
  }
  await pass(1)
  const answered = client.ping() // the silence begins between two multiples of 10 s
  await settle()
  node.push(frame(2, pong))
  await answered
  await pass(9)
  assert.equal(node.requests.length, 2)
  await pass(1)
  assert.deepEqual(node.requests.slice(2), [frame(3, ping)])
  await pass(3)
  assert.equal(node.closed, true)
})

test('a guest renews its session without a token', async (t) => {
  const { node } = await connectGuest(t)
  node.push(frame(0, expiring))
  await settle()
  assert.deepEqual(node.requests.at(-1), frame(node.requests.length, refresh))
})
