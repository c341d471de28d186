// Tests how the SDK handles failures of its runtime: the network, certificates, storage and timers.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import test from 'node:test'
import { connect } from '../dist/starling.js'
import { fresh, join, servers, tokenOf } from './mesh.js'
import { Wire } from './wire.js'

const timeout = 30_000

/** Returns the address of a port that was just closed. */
async function closedPort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return `127.0.0.1:${port}`
}

/** Returns the errors of the first two attempts to connect. */
async function twoFailures(options) {
  const [stop, errors] = [new AbortController(), []]
  const onConnectError = (error) => errors.push(error) === 2 && stop.abort()
  await assert.rejects(connect({ getToken: () => tokenOf('alice'), signal: stop.signal, onConnectError, ...options }), { name: 'AbortError' })
  return errors
}

function verifyCertificates(t) {
  process.env.NODE_TLS_REJECT_UNAUTHORIZED = '1'
  t.after(() => { process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0' })
}

function setGlobals(t, globals) {
  for (const [name, get] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { get, configurable: true })
    t.after(() => delete globalThis[name])
  }
}

// The certificate tests come first, because fetch reuses the connections of earlier tests.
test('connect rejects if no server has a trusted certificate', { timeout }, async (t) => {
  verifyCertificates(t)
  await assert.rejects(connect({ servers, getToken: () => tokenOf('alice') }), { code: 'unavailable', message: /certificate.*NODE_EXTRA_CA_CERTS/ })
})

test('connect retries if another server may still come up, and names each cause', { timeout }, async (t) => {
  verifyCertificates(t)
  const [error] = await twoFailures({ servers: [servers[0], await closedPort()] })
  assert.match(error.message, /certificate.*\n.*ECONNREFUSED/)
})

test('a closed port is reported with its cause, and retried', { timeout }, async () => {
  const address = await closedPort()
  for (const error of await twoFailures({ servers: address })) {
    assert.equal(error.message, `cannot connect to https://${address}: connect ECONNREFUSED ${address}`)
  }
})

const fail = (name) => () => { throw new DOMException('storage failed', name) }

function failingOpen() {
  const request = { error: new DOMException('storage failed', 'UnknownError') }
  queueMicrotask(() => request.onerror())
  return request
}

for (const [name, globals] of Object.entries({
  'localStorage is full': { localStorage: () => ({ getItem: () => null, setItem: fail('QuotaExceededError') }) },
  'localStorage is unreadable': { localStorage: () => ({ getItem: fail('UnknownError'), setItem() {} }) },
  'storage is forbidden': { localStorage: fail('SecurityError'), indexedDB: () => ({ open: fail('SecurityError') }) },
  'IndexedDB does not open': { indexedDB: () => ({ open: failingOpen }) },
})) {
  test(`the client works if ${name}`, { timeout }, async (t) => {
    setGlobals(t, { document: () => ({}), ...globals })
    const wire = new Wire()
    const alice = await join(t, 'alice', { transports: [wire], signal: AbortSignal.timeout(timeout / 2) })
    await alice.room(fresh('storage')).send('hello').committed
    assert.equal(wire.dialed, 1)
  })
}

test('the client keeps its connection if timers run minutes late, as in a hidden tab', { timeout }, async (t) => {
  const wire = new Wire()
  const alice = await join(t, 'alice', { transports: [wire], heartbeatMs: 20 })
  let now = Date.now()
  t.mock.method(Date, 'now', () => now)
  for (let beat = 0; beat < 3; beat++) {
    now += 120_000
    await new Promise((resolve) => { wire.said = resolve })
    await alice.ping()
  }
  assert.deepEqual([alice.state, wire.dialed], ['connected', 1])
})
