import assert from 'node:assert/strict'
import test from 'node:test'
import { StarlingError } from '../dist/starling.js'
import { StreamExistsError, cancelStream, openStream, readStream, snapshotOf } from '../dist/streams.js'
import { fresh, join, servers } from './mesh.js'
import { Queue, aborted, stored, watch } from './streaming.js'
import { Wire } from './wire.js'

const timeout = 30_000

/** Opens a stream as alice, and reads it as bob on another node. */
async function pair(t, { open, alice: aliceOptions, bob: bobOptions } = {}) {
  const [alice, bob] = await Promise.all([join(t, 'alice', aliceOptions), join(t, 'bob', { servers: [...servers].reverse(), ...bobOptions })])
  const name = fresh('stream')
  const [from, to] = [alice.room(name), bob.room(name)]
  await to.follow({ after: 0 })
  const opened = to.once('event')
  const writer = await openStream(from, open)
  const message = await opened
  return { from, to, writer, message, ...watch(to, message) }
}

test('a stream grows at the reader, stores two events and does not look edited', { timeout }, async (t) => {
  const { to, writer, until, done } = await pair(t)
  writer.reason('hm')
  writer.append('Hello')
  await until((snapshot) => snapshot.text === 'Hello' && snapshot.reasoning === 'hm')
  writer.append(', world')
  assert.equal((await until('Hello, world')).state, 'open')
  assert.equal(await writer.end({ inputTokens: 3, outputTokens: 4 }), 'done')
  const want = { seq: 1, state: 'done', attempt: 0, text: 'Hello, world', reasoning: 'hm', data: {}, inputTokens: 3, outputTokens: 4, removed: false }
  assert.deepEqual(await done, want)
  assert.ok(writer.signal.aborted)

  assert.deepEqual((await to.history(0, { linearizable: true })).events.map((event) => event.kind), ['message', 'edit'])
  const message = await stored(to, 1)
  assert.deepEqual(snapshotOf(message), want)
  assert.deepEqual([message.fold.versions, message.fold.edited], [0, undefined])
})

test('an ordinary edit ends a stream and shows as an edit', { timeout }, async (t) => {
  const { from, writer, done } = await pair(t)
  await from.edit(writer.seq, 'corrected').committed
  assert.equal((await done).text, 'corrected')
  assert.ok((await stored(from, writer.seq)).fold.edited)
  assert.equal(await writer.end(), 'done')
})

test('the reader resumes by byte offset on another node, and the writer after a lost connection', { timeout }, async (t) => {
  const [writing, reading] = [new Wire(), new Wire()]
  const { writer, until, seen, done } = await pair(t, { alice: { transports: [writing] }, bob: { transports: [reading] } })
  writer.append('你好 👋 ')
  await until('你好 👋 ')
  const first = reading.origin
  let repeated = false
  reading.loses = (chunk) => { repeated ||= Buffer.from(chunk).includes('你好') }
  reading.goaway(servers[0])
  writer.append('é')
  while (reading.origin === first) await new Promise((resolve) => setTimeout(resolve, 10))
  await until('你好 👋 é')
  writing.cut()
  reading.cut()
  writer.append(' again')
  await until('你好 👋 é again')
  assert.equal(repeated, false, 'the reader received text that it already had')
  await writer.end()
  const { text } = await done
  for (const snapshot of seen) assert.ok(text.startsWith(snapshot.text), snapshot.text)
})

test('a late reader without a subscription catches up, also if the stream has ended since', { timeout }, async (t) => {
  const { from, writer, message, until } = await pair(t)
  writer.append('early')
  await until('early')
  const room = (await join(t, 'carol')).room(from.name)
  const texts = []
  let ended
  for await (const { text, state } of readStream(room, await stored(room, writer.seq))) {
    texts.push(`${state} ${text}`)
    if (text === 'early') ended = writer.end({ text: 'final' })
  }
  assert.equal(await ended, 'done')
  assert.deepEqual(texts.slice(-2), ['open early', 'done final'])
  assert.equal(room.cursor, undefined)
  assert.equal((await readStream(room, message).done).text, 'final')
})

test('characters that are split across chunks arrive whole', { timeout }, async (t) => {
  const { writer, until, done } = await pair(t)
  writer.append('a\ud83d')
  await until('a')
  writer.append('\ude00')
  await until('a😀')
  const bytes = new TextEncoder().encode('é你')
  assert.equal(await writer.pipe(new Blob([bytes]).stream().pipeThrough(new TransformStream({
    transform: (chunk, out) => { for (const byte of chunk) out.enqueue(Uint8Array.of(byte)) },
  }))), 'done')
  assert.equal((await done).text, 'a😀é你')
})

test('cancel keeps the text so far, aborts an idle writer and closes its source', { timeout }, async (t) => {
  const { from, to, writer, until, done } = await pair(t)
  const closed = new Queue()
  const piped = writer.pipe(new ReadableStream({ start: (out) => out.enqueue('so far'), cancel: () => closed.close() }))
  await until('so far')
  await assert.rejects(cancelStream(to, writer.seq), { code: 'forbidden' })
  assert.equal(await cancelStream(from, writer.seq), 'cancelled')
  assert.equal(await piped, 'cancelled')
  await closed.next()
  const { state, text } = await done
  assert.deepEqual([state, text], ['cancelled', 'so far'])
})

test('reusing an ID restarts an open stream, and is refused after its end', { timeout }, async (t) => {
  const { from, writer, until, done } = await pair(t, { open: { id: 'once' } })
  writer.append('first try')
  await until('first try')
  await assert.rejects(openStream(from, { id: 'once', restart: false }), StreamExistsError)
  const second = await openStream(from, { id: 'once' })
  assert.deepEqual([second.seq, second.attempt], [writer.seq, 1])
  await until((snapshot) => snapshot.attempt === 1 && snapshot.text === '')
  writer.append(' is fenced')
  await aborted(writer.signal)
  assert.equal(await writer.end(), 'superseded')
  second.append('second')
  await until('second')
  await second.end()
  assert.equal((await done).text, 'second')
  await assert.rejects(openStream(from, { id: 'once' }), (error) => error instanceof StarlingError && error.code === 'exists' && error.existing.content === 'second')
})

test('text beyond the limit ends the stream between characters', { timeout }, async (t) => {
  const { writer, done } = await pair(t)
  writer.reason('想'.repeat(5000))
  assert.equal(await writer.pipe((function* () { for (;;) yield '你'.repeat(1000) })()), 'too_long')
  const { state, text, reasoning } = await done
  assert.deepEqual([state, text, reasoning], ['too_long', '你'.repeat(10922), '想'.repeat(2730)])
})

test('a source that throws or yields nonsense fails the stream', { timeout }, async (t) => {
  for (const [source, message] of [[(function* () { yield 'half'; throw new Error('broken') })(), /broken/], [['half', 42], /cannot stream the chunk 42/]]) {
    const { writer, done } = await pair(t)
    await assert.rejects(writer.pipe(source), message)
    const { state, text } = await done
    assert.deepEqual([state, text], ['failed', 'half'])
  }
})

test('a recall ends reader and writer', { timeout }, async (t) => {
  const { from, writer, until, done } = await pair(t)
  writer.append('secret')
  await until('secret')
  await from.recall(writer.seq).committed
  const { text, removed } = await done
  assert.deepEqual([text, removed], ['', true])
  await aborted(writer.signal)
})

test('closing a reader or its client does not cancel the stream', { timeout }, async (t) => {
  const { from, writer, message, reader, done } = await pair(t)
  reader.close()
  await assert.rejects(done, { code: 'closed' })
  const carol = await join(t, 'carol')
  const other = watch(carol.room(from.name), message)
  writer.append('still here')
  await other.until('still here')
  carol.close()
  await assert.rejects(other.done, { code: 'closed' })
  assert.equal(await writer.end(), 'done')
})

test('data of the wrong shape is dropped', () => {
  const dataOf = (data) => snapshotOf({ kind: 'message', seq: 1, content: '', stream: { state: 'done', attempt: 0, data } }).data
  for (const json of ['null', '[]', '{', '{"sources":7,"tools":"x","error":{}}']) assert.deepEqual(dataOf(json), {})
  const tool = { id: 'c1', name: 'weather', status: 'running' }
  assert.deepEqual(dataOf(JSON.stringify({ sources: [null, { source: 'a.md' }], tools: [{ id: 1 }, tool] })), { sources: [{ source: 'a.md' }], tools: [tool] })
})
