// Tests orders of events that a cluster does not produce on demand. web/e2e makes calls in browsers.
import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import { startCall } from '../dist/calls.js'
import { callOf, detectCalls } from '../dist/incoming-calls.js'
import { StarlingError } from '../dist/starling.js'

const entry = (room, seq, type, more) => ({ room, read: 0, last: { seq, type, user: 'bob', time: new Date(seq) }, ...more })

test('a call rings once, also behind a text, and other messages cause no request', async () => {
  const [asked, rung] = [[], []]
  const query = async (_, [room]) => asked.push(room) && { call: { seq: 2, state: 'ringing', caller: 'bob' } }
  const detect = detectCalls({ user: 'alice', query }, ({ room }) => rung.push(room))
  detect([entry('dm/a', 1, 'text'), entry('group', 2, 'starling.call'), entry('dm/muted', 2, 'starling.call', { notify: 'none' })])
  detect([entry('dm/archived', 2, 'starling.call', { archived: true })])
  detect([entry('dm/old', 2, 'starling.call')], 60_000)
  assert.deepEqual(asked, [])
  for (const seq of [3, 3, 4, 6]) detect([entry('dm/a', seq, 'text')])
  await settled()
  assert.deepEqual([asked.splice(0), rung], [['dm/a', 'dm/a'], ['dm/a']])
  detect(Array.from({ length: 200 }, (_, i) => entry(`dm/${i}`, i, 'starling.call')))
  assert.deepEqual([asked.length, asked[0]], [8, 'dm/199'])
})

test("a user's message of the type of calls is no call", () => {
  assert.equal(callOf({ type: 'starling.call', metadata: { state: 'missed' } }), undefined)
})

/** Starts a call whose requests the test answers. */
async function dial() {
  const [requests, track] = [[], { addEventListener() {}, stop() { this.stopped = true } }]
  globalThis.RTCPeerConnection = class {}
  Object.defineProperty(globalThis, 'navigator', { configurable: true, value: { mediaDevices: { getUserMedia: async () => ({ getTracks: () => [track] }) } } })
  const ask = ({ value }) => new Promise((resolve, reject) => {
    requests.push({ ...JSON.parse(value.args[1]), reject, answer: (result) => resolve({ value: { json: Buffer.from(JSON.stringify(result)) } }) })
  })
  const call = startCall({ on: () => () => {}, ping: async () => {}, session: { ask } }, 'dm/a')
  await settled()
  return { call, requests, track }
}

test('a hang-up during the start frees the microphone at once, and ends the call after the start', async () => {
  const { call, requests, track } = await dial()
  call.hangUp()
  await settled()
  assert.deepEqual([track.stopped, requests.length], [true, 1])
  requests[0].answer({ side: 'caller', call: { seq: 1, state: 'ringing' } })
  await settled()
  assert.deepEqual([call.state.phase, requests[1].action, requests[1].device], ['ended', 'end', requests[0].device])
  requests[1].answer({})
})

test('a start does not wait for the uplink', async () => {
  const { call, requests, track } = await dial()
  requests[0].reject(new StarlingError('unavailable', 'offline', { retryable: true, offlineSite: 'plant' }))
  await settled()
  assert.deepEqual([call.state.problem, call.state.error?.offlineSite, track.stopped], ['failed', 'plant', true])
  requests[1].answer({})
})
