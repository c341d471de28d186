// Tests the server entry point in a new closed app, beside the cluster of `.ci/conformance -exec`.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { buffer } from 'node:stream/consumers'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { runInNewContext } from 'node:vm'
import { buildSync } from 'esbuild'
import { AppKey, ServerAPI, StarlingError, webhooks } from '../../dist/server.js'

const unique = (name) => `${name}-${crypto.randomUUID().slice(0, 8)}`
const cli = (...args) => execFileSync(process.env.STARLING_BIN, ['--context', process.env.STARLING_CONTEXT, ...args], { encoding: 'utf8', stdio: 'pipe' })

/** Repeats a check until it passes, because nodes learn of keys and hooks one after another. */
async function eventually(check) {
  for (const deadline = Date.now() + 60_000; ; await sleep(100)) {
    try {
      return await check()
    } catch (error) {
      if (Date.now() > deadline) throw error
    }
  }
}

const cluster = JSON.parse(readFileSync(process.env.STARLING_CONTEXT, 'utf8'))
const node = `https://${cluster.nodes[0].addr}`
const app = unique('shop')
cli('apps', 'create', app)
const [{ secret }] = JSON.parse(cli('apps', 'keys', 'create', app, 'backend', '--json'))
const env = { CHAT_URL: node, CHAT_APP: app, CHAT_KEY_ID: 'backend', CHAT_KEY_SECRET: secret }
const key = AppKey.fromEnv(env)
const client = (options) => new ServerAPI({ servers: node, token: key, ...options })
const backend = client()
await eventually(() => backend.apps.getApp())

async function newRoom() {
  const room = unique('room')
  await backend.rooms.createRoom({ room, access: 'group', actAs: 'alice', members: ['bob'] })
  return room
}

async function all(items) {
  const list = []
  for await (const item of items) list.push(item)
  return list
}

const texts = async (room) => (await all(backend.messages.iterMessages({ room, pageSize: 2 }))).filter((m) => m.kind === 'message').map((m) => m.content)

/** Returns a client whose first requests go through these functions instead of fetch, and the URLs that it requested. */
function scripted(steps, options) {
  const urls = []
  return [client({ ...options, fetch: (url, init) => (steps[urls.push(url) - 1] ?? fetch)(url, init) }), urls]
}

async function loseResponse(url, init) {
  await eventually(async () => assert.equal((await fetch(url, init)).status, 200))
  throw new TypeError('fetch failed')
}

async function serve(t, handler) {
  const server = createServer(handler).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${server.address().port}`
}

test('the first example runs, if it trusts the CA', () => {
  const [, example] = /<!-- test: example -->\n```js\n(.*?)```/s.exec(readFileSync('SERVER.md', 'utf8'))
  const run = (more) => execFileSync(process.execPath, ['--input-type=module', '--eval', example], { env: { ...env, ...more }, encoding: 'utf8', stdio: 'pipe' })
  const ca = `${process.env.STARLING_CONTEXT}.crt`
  writeFileSync(ca, cluster.ca)
  assert.throws(run, /for a private CA, set NODE_EXTRA_CA_CERTS/)
  assert.equal(run({ NODE_EXTRA_CA_CERTS: ca }), 'alice: hello @bob\n')
})

test('every call of the schema is a method', () => {
  const schema = readdirSync('../../api/v1').filter((name) => name.endsWith('.proto')).map((name) => readFileSync(`../../api/v1/${name}`, 'utf8')).join('')
  const calls = [...schema.matchAll(/^ {2}rpc (\w)(\w+)/gm)].map(([, first, rest]) => first.toLowerCase() + rest)
  assert.deepEqual(Object.values(backend).flatMap(Object.keys).filter((name) => !name.startsWith('iter')).sort(), calls.sort())
})

test('values make a round trip', async () => {
  const room = await newRoom()
  const metadata = { n: [2 ** 53 - 1, null], snake_case: 'KIND_MESSAGE' }
  const ack = await backend.messages.sendMessage({ room, actAs: 'alice', content: '😀😀'.slice(0, 3), mentions: ['bob'], metadata })
  const message = await backend.messages.getMessage({ room, seq: ack.seq })
  assert.deepEqual([message.content, message.kind, message.replyTo, message.attachments, message.metadata], ['😀\ufffd', 'message', 0, [], metadata])
  assert.deepEqual(message.mentions, { users: ['bob'], everyone: 'unspecified', here: false })
  assert.equal(message.time.getTime(), ack.time.getTime())
  await backend.rooms.muteMember({ room, user: 'bob', until: new Date(Date.now() + 3_600_000) })
  await assert.rejects(backend.messages.sendMessage({ room, actAs: 'bob', content: 'x' }), (e) => e instanceof StarlingError && e.code === 'muted' && e.retryAfterMs > 3_000_000)
  await backend.profiles.updateProfile({ user: 'ann', name: 'Ann' })
  assert.equal((await backend.profiles.updateProfile({ user: 'ann', fields: { team: 'a' } })).name, 'Ann')
  assert.equal((await backend.profiles.updateProfile({ user: 'ann', name: '' })).name, '')
})

test('iterators read all pages, and report missing rooms', async () => {
  const room = await newRoom()
  for (const content of 'abcde') await backend.messages.sendMessage({ room, actAs: 'alice', content })
  assert.deepEqual(await texts(room), [...'edcba'])
  const [partial] = scripted([() => Response.json({ roomsLimited: true })])
  await assert.rejects(all(partial.search.iterSearchMessages({ query: 'a' })), /incomplete/)
})

test('tokens have their scopes, and end with their key', async () => {
  const room = await newRoom()
  const reader = client({ token: await key.token('bob', { name: 'Zoë', rooms: { [room]: ['read'] } }) })
  assert.ok((await reader.messages.listMessages({ room })).messages.length > 0)
  await assert.rejects(reader.messages.sendMessage({ room, content: 'x' }), { code: 'forbidden' })
  const [created] = JSON.parse(cli('apps', 'keys', 'create', app, 'old', '--json'))
  const old = client({ token: new AppKey({ app, keyId: 'old', secret: created.secret }) })
  await eventually(() => old.apps.getApp())
  await client({ token: cli('token', 'me', '--operator') }).apps.deleteKey({ app, keyId: 'old' })
  await eventually(() => assert.rejects(old.apps.getApp(), { code: 'unauthenticated' }))
  assert.ok(!(inspect([key, backend], { depth: 9, showHidden: true }) + JSON.stringify(key)).includes(secret))
})

test('a send whose response is lost takes effect once', async () => {
  const room = await newRoom()
  await scripted([loseResponse, () => new Response('<html>', { status: 502 })])[0].messages.sendMessage({ room, content: 'a' })
  const error = await scripted([loseResponse, () => new Response('', { status: 403 })])[0].messages.sendMessage({ room, content: 'b' }).catch((e) => e)
  assert.ok(error.unknown)
  await backend.messages.sendMessage({ room, content: 'b', clientMsgId: error.clientMsgId })
  assert.deepEqual(await texts(room), ['b', 'a'])
})

test('retries stop where they are unsafe or futile', async () => {
  for (const [status, headers, call, code, attempts] of [
    [502, {}, 'createKey', 'unavailable', 1],
    [502, {}, 'getApp', 'unavailable', 2],
    [429, {}, 'createKey', 'rate_limited', 2],
    [429, { 'Retry-After': '60' }, 'getApp', 'rate_limited', 1],
    [200, {}, 'getApp', 'protocol_error', 1],
    [404, {}, 'getApp', 'unsupported', 1],
  ]) {
    const [failing, urls] = scripted(Array(3).fill(() => new Response('<html>', { status, headers })), { maxRetries: 1 })
    await assert.rejects(failing.apps[call](), { code })
    assert.equal(urls.length, attempts, `${call} with status ${status}`)
  }
})

test('a client leaves a failing node, and gives up on a silent one', async (t) => {
  const broken = await serve(t, (request) => request.destroy())
  const [moving, urls] = scripted([], { servers: [broken, node] })
  for (let i = 0; i < 2; i++) assert.equal((await moving.apps.getApp()).app, app)
  assert.deepEqual(urls.map((url) => new URL(url).origin), [broken, node, node])
  const servers = await serve(t, () => {})
  await assert.rejects(client({ servers, token: 'a.b.c', timeoutMs: 20, maxRetries: 0 }).apps.getApp(), { code: 'unavailable', message: /no response within 20 ms/ })
  await assert.rejects(client({ servers }).apps.getApp({}, { signal: AbortSignal.timeout(20) }), { name: 'TimeoutError' })
})

test('readStream resumes at its byte offset', async () => {
  const stream = { room: await newRoom(), actAs: 'alice' }
  const { seq } = await backend.streams.openStream(stream)
  await backend.streams.appendStream({ ...stream, seq, text: 'é one\u2028\n\n', offset: 0 })
  const [reader] = scripted([() => new Response('event: delta\ndata: {"text":"é"}\n\n')])
  const seen = []
  for await (const { text, message } of reader.streams.readStream({ room: stream.room, seq })) {
    if (text || message) seen.push(message?.content ?? text)
    if (text.includes('one')) await backend.streams.endStream({ ...stream, seq, content: 'final' })
  }
  assert.deepEqual(seen, ['é', ' one\u2028\n\n', 'final'])
  await assert.rejects(all(backend.streams.readStream({ room: stream.room, seq: seq + 100 })), { code: 'not_found' })
})

test('invalid input fails before any request', async () => {
  const [strict, urls] = scripted([])
  await assert.rejects(strict.messages.sendMessage({ act_as: 'bob' }), /unknown field request.act_as: .*actAs/)
  await assert.rejects(strict.messages.sendMessage({ mentions: 'bob' }), /request.mentions: must be an array/)
  await assert.rejects(strict.messages.getMessage({ seq: Number.NaN }), /request.seq/)
  await assert.rejects(strict.rooms.createRoom({ access: 'private' }), /one of .*group/)
  assert.deepEqual(urls, [])
  for (const servers of [undefined, [], '', 'host:port', 'ftp://host', 'https://host/path', 'user:secret@host']) assert.throws(() => client({ servers }), /^(?!.*secret).*server/)
  for (const options of [{ rooms: {} }, { rooms: ['team'] }, { rooms: { team: undefined } }, { ttl: 60 }, { ttlSeconds: 0 }]) await assert.rejects(key.token('bob', options), TypeError)
  await assert.rejects(key.token(undefined), /invalid user/)
  await assert.rejects(client({ token: 'secret\nline' }).apps.getApp(), /^(?!.*secret).*invalid token/)
  assert.throws(() => AppKey.fromEnv({ CHAT_APP: app }), /CHAT_KEY_ID, CHAT_KEY_SECRET/)
})

const hookSecret = `whsec_${btoa('starling '.repeat(4))}`

/** Registers a hook until the test ends, and returns the list of its requests. */
async function register(t, hook, answer = () => ({})) {
  const deliveries = []
  const url = await serve(t, async (request, response) => {
    const delivery = { headers: request.headers, body: await buffer(request) }
    deliveries.push(delivery)
    response.end(JSON.stringify(await answer(delivery)))
  })
  const name = unique('hook')
  await backend.hooks.setHook({ hook: { name, url, secret: hookSecret, ...hook } })
  t.after(() => backend.hooks.deleteHook({ name }))
  return deliveries
}

async function deliveryOf(t, batch) {
  const room = await newRoom()
  const deliveries = await register(t, { kind: 'webhook', events: ['message'], batch })
  return eventually(async () => {
    await backend.messages.sendMessage({ room, actAs: 'alice', content: 'é' })
    return deliveries.find(({ body }) => body.includes(room)) ?? assert.fail('no delivery')
  })
}

test('a position tells a duplicate from a new event that reuses a seq', async (t) => {
  const [event] = await webhooks.verify(await deliveryOf(t, 0), hookSecret)
  const [epoch, timeMs, seq] = event.position
  assert.deepEqual(event.position, [event.epoch, event.time.getTime(), event.seq])
  for (const [last, isNew] of [
    [undefined, true],
    [[epoch, timeMs, seq], false],
    [[epoch, timeMs, seq - 1], true],
    [[epoch, timeMs + 1, seq + 1], false],
    [[epoch, timeMs - 1, seq + 10], true], // before a disk rollback
    [[epoch - 1, timeMs + 1, seq + 10], true], // before a restore
  ]) assert.equal(webhooks.isAfter(event.position, last), isNew, `after ${last}`)
})

test("a node's webhook verifies, unless it is altered or old", async (t) => {
  const { body, headers } = await deliveryOf(t, 10)
  const rotated = { ...headers, 'webhook-signature': `v1,${'A'.repeat(43)}= ${headers['webhook-signature']}` }
  for (const request of [{ body, headers }, { body: `${body}`, headers: rotated }, new Request(node, { method: 'POST', body, headers })]) {
    const [event] = await webhooks.verify(request, hookSecret)
    assert.deepEqual([event.kind, event.app, event.user, event.content, event.beforeSend], ['message', app, 'alice', 'é', false])
  }
  for (const request of [{ body: `${body} `, headers }, { body, headers: {} }, { body, headers: { ...headers, 'webhook-id': 'other' } }]) {
    await assert.rejects(webhooks.verify(request, hookSecret), webhooks.VerificationError)
  }
  await assert.rejects(webhooks.verify({ body, headers }, 'whsec_AAAA'), /invalid signature/)
  await assert.rejects(webhooks.verify({ body, headers }, undefined), /invalid webhook secret/)
  await assert.rejects(webhooks.verify({ body: JSON.parse(body), headers }, hookSecret), /raw body/)
  const clock = t.mock.method(Date, 'now', () => (Number(headers['webhook-timestamp']) + 301) * 1000)
  await assert.rejects(webhooks.verify({ body, headers }, hookSecret), /timestamp/)
  clock.mock.restore()
})

test("it runs without Node's modules and globals, and without eval", async (t) => {
  const { body, headers } = await deliveryOf(t, 0)
  const contents = `import { AppKey, ServerAPI, webhooks } from './dist/server.js'
    const backend = new ServerAPI({ servers: env.CHAT_URL, token: AppKey.fromEnv(env) })
    globalThis.result = Promise.all([backend.messages.sendMessage({ room, content: 'edge' }), webhooks.verify(request, hookSecret)])`
  const [bundle] = buildSync({ stdin: { contents, resolveDir: '.' }, bundle: true, platform: 'neutral', format: 'iife', write: false }).outputFiles
  const web = { fetch, crypto, URL, TextEncoder, TextDecoder, AbortController, atob, btoa, setTimeout, clearTimeout }
  const context = { ...web, env, hookSecret, room: await newRoom(), request: new Request(node, { method: 'POST', body, headers }) }
  runInNewContext(bundle.text, context, { contextCodeGeneration: { strings: false, wasm: false } })
  assert.equal((await context.result)[1][0].content, 'é')
  assert.deepEqual(await texts(context.room), ['edge'])
})

test('a pre-send hook accepts, rejects and rewrites', async (t) => {
  const room = await newRoom()
  await register(t, { kind: 'before_send', closed: true, withinMs: 5000 }, async (delivery) => {
    const [{ beforeSend, content }] = await webhooks.verify(delivery, hookSecret)
    return (beforeSend && { spam: webhooks.reject('no spam'), darn: webhooks.rewrite('****') }[content]) || webhooks.accept()
  })
  const send = (content) => client({ token: () => key.token('bob') }).messages.sendMessage({ room, content })
  await eventually(() => assert.rejects(send('spam'), { code: 'rejected', message: /no spam/ }))
  await send('darn')
  await send('fine')
  assert.deepEqual((await texts(room)).slice(0, 2), ['fine', '****'])
})
