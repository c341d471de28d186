import assert from 'node:assert/strict'
import test from 'node:test'
import { fresh, join } from './mesh.js'
import { Wire } from './wire.js'

test('a function call takes effect once, also if its answer is lost', { timeout: 30_000 }, async (t) => {
  const wire = new Wire()
  const room = (await join(t, 'alice', { transports: [wire] })).room(fresh('tally'))
  await room.send('a user can call only in a room that exists').committed
  for (let i = 0; i < 2; i++) assert.deepEqual(await room.call('tally', { add: 1 }, { id: 'first' }), { sum: 1, user: 'alice' })

  wire.loses = (chunk) => {
    if (!Buffer.from(chunk).includes('"output"')) return false
    wire.loses = () => false
    wire.cut()
    return true
  }
  assert.equal((await room.call('tally', { add: 10 })).sum, 11)
  assert.equal(wire.dialed, 2)

  await assert.rejects(room.call('tally'), { retryable: false })
  await assert.rejects(room.call('missing'), { code: 'not_found' })
})
