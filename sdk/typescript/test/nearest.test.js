// The option `nearest`, with scripted nodes. The conformance suite and web/e2e use real ones.
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { test } from 'node:test'
import { connect } from '../dist/starling.js'
import { SlowStorage } from './storage.js'

/** Fields of Frame. */
const kinds = { hello: 2, welcome: 3, error: 4, ping: 21, pong: 22, goaway: 16, answer: 15 }
const [shared, near, sibling, far] = ['chat', 'sin-1', 'sin-2', 'iad-1'].map((name) => `https://${name}.invalid`)
const addressOf = (origin) => `${new URL(origin).host}:443`
const settled = { state: 'settled', nodes: [sibling, far].map(addressOf), again_ms: 3_600_000 }

const varint = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)])
const tag = (number) => varint((number << 3) | 2)
const field = (number, value) => [...tag(number), ...varint(value.length), ...Buffer.from(value)]

class Cluster extends EventEmitter {
  name = 'scripted'
  available = true
  dialed = []
  reports = []
  silent = []
  refusing = []
  /** The next answers to `nodes.nearest`. */
  advice = []
  storage = new SlowStorage()

  async dial(origin, listener, signal) {
    this.dialed.push(origin)
    if (this.silent.includes(origin)) throw await once(signal, 'abort')
    const take = listener.stream()
    const reply = (id, kind, body) => {
      const payload = [8, id, ...field(kinds[kind], body)]
      take(Uint8Array.of(1, 0, 0, 0, payload.length >> 8, payload.length, ...payload))
    }
    this.askToSearch = () => reply(0, 'goaway', [4 << 3, 1])
    this.cut = () => listener.closed(0, 'cut')
    return { unsent: 0, close() {}, send: (frame) => setImmediate(() => reply(frame[7], ...this.#answer(origin, frame))) }
  }

  #answer(origin, frame) {
    const is = (kind) => tag(kinds[kind]).every((byte, i) => frame[8 + i] === byte)
    if (is('hello')) return this.refusing.includes(origin) ? ['error', field(1, 'unauthenticated')] : ['welcome', field(2, origin)]
    if (is('ping')) return ['pong', []]
    const report = /\{"state.*/.exec(Buffer.from(frame))?.[0]
    if (report) this.reports.push(JSON.parse(report))
    const answer = report ? (this.advice.shift() ?? settled) : { url: '/file' }
    if (answer === settled) setImmediate(() => this.emit('settled'))
    return ['answer', field(1, JSON.stringify(answer))]
  }

  async connect(t, servers = shared) {
    this.dialed = []
    const client = await connect({ servers, nearest: true, getToken: () => 'a.b.c', transports: [this], storage: this.storage })
    t.after(() => client.close())
    return client
  }
}

/** Returns a cluster whose storage has the result of a move to `near`. */
async function afterMove(t) {
  const cluster = new Cluster()
  cluster.advice = [{ move: addressOf(near) }]
  const client = await cluster.connect(t)
  await once(cluster, 'settled')
  await client.suspend()
  return cluster
}

test('a client measures, survives a refused move, and moves without a disconnect', async (t) => {
  const [cluster, insecure, states] = [new Cluster(), 'http://sin-1.invalid', []]
  const fetched = t.mock.method(globalThis, 'fetch', async (url) => ({ status: url === near ? 204 : 503 }))
  cluster.advice = [{ state: 'one', probe: [far, insecure] }, { probe: [near] }, { move: addressOf(far) }, { move: addressOf(near) }]
  cluster.refusing = [far]
  const client = await cluster.connect(t)
  client.on('state', (state) => states.push(state))
  await once(cluster, 'settled')
  assert.deepEqual([client.node.id, states], [near, []])
  assert.deepEqual(fetched.mock.calls.map((call) => call.arguments[0]), [far, near, near, near])
  assert.deepEqual(cluster.reports.map(({ address }) => address), [shared, shared, shared, shared, near].map(addressOf))
  assert.deepEqual([cluster.reports[1].state, cluster.reports[1].probes], ['one', { [far]: -1, [insecure]: -1 }])
})

test('a later client passes over silent and refusing nodes, and only a configured one ends it', async (t) => {
  const cluster = Object.assign(await afterMove(t), { refusing: [near, sibling, far, shared] })
  await assert.rejects(cluster.connect(t), { code: 'unauthenticated' })
  assert.deepEqual(cluster.dialed, cluster.refusing)
  Object.assign(cluster, { silent: [near], refusing: [sibling] })
  assert.equal((await cluster.connect(t)).node.id, far)
})

test('the node that has failed is not tried first', async (t) => {
  const cluster = await afterMove(t)
  const client = await cluster.connect(t)
  cluster.cut()
  await client.once('node')
  assert.deepEqual(cluster.dialed, [near, sibling])
})

for (const change of [{ saved_ms: 1 }, { version: 2 }, { nodes: 5 }]) {
  test(`stored nodes with ${JSON.stringify(change)} are ignored`, async (t) => {
    const cluster = await afterMove(t)
    const [[key, value]] = cluster.storage.values
    cluster.storage.values.set(key, JSON.stringify({ ...JSON.parse(value), ...change }))
    assert.equal((await cluster.connect(t)).node.id, shared)
  })
}

test('a client searches again on request and on a new network', { timeout: 30_000 }, async (t) => {
  const [cluster, window] = [new Cluster(), new EventTarget()]
  globalThis.addEventListener = window.addEventListener.bind(window)
  t.after(() => delete globalThis.addEventListener)
  await cluster.connect(t)
  await once(cluster, 'settled')
  cluster.askToSearch()
  await once(cluster, 'settled')
  window.dispatchEvent(new Event('online'))
  await once(cluster, 'settled')
  assert.deepEqual(cluster.dialed, [shared])
})

test('a client without TLS does not search', async (t) => {
  const cluster = new Cluster()
  const client = await cluster.connect(t, 'http://chat.invalid')
  for (let i = 0; i < 3; i++) await client.ping()
  assert.deepEqual(cluster.reports, [])
})

test('an upload leaves a silent node with the session', { timeout: 30_000 }, async (t) => {
  const cluster = await afterMove(t)
  const client = await cluster.connect(t)
  const fetched = t.mock.method(globalThis, 'fetch', async (url, { signal }) => {
    if (!url.startsWith(near)) return new Response(null, { headers: { 'Upload-Offset': '4' } })
    cluster.cut()
    throw await once(signal, 'abort')
  })
  await client.room('lobby').upload(new Blob(['plan']))
  assert.deepEqual(fetched.mock.calls.map((call) => call.arguments[0]), [`${near}/file`, `${sibling}/file`])
})
