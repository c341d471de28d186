import 'fake-indexeddb/auto'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { open } from '../dist/starling.js'
import { FileUpload, uploadQueueOf } from '../dist/uploads.js'

async function offline(t, user) {
  const client = await open({ servers: 'localhost', transports: [], app: 'shop', user, getToken: () => '' })
  t.after(() => client.close())
  await client.suspend()
  const queue = uploadQueueOf(client)
  await queue.loaded
  return { client, queue }
}

test('the queue is limited, holds up no other thread, and passes to the next client of its user', async (t) => {
  const { client, queue } = await offline(t, 'ann')
  const texts = Array.from({ length: 100 }, (_, i) => String(i))
  const sent = texts.map((text, i) => queue.send('team', text, i ? [] : [new FileUpload(client.room('team'), new Blob(['x']))]))
  assert.throws(() => queue.send('team', 'more', []), { code: 'too_many', limit: 100 })
  await queue.send('team', 'reply', [], { thread: 7 }).stored
  assert.ok((await Promise.all(sent.map(({ stored }) => stored))).every(Boolean))
  await Promise.all([client.once('state'), client.close()])
  assert.equal(sent[0].error.code, 'closed')

  assert.deepEqual((await offline(t, 'ben')).queue.messages, [])
  const next = await offline(t, 'ann')
  assert.deepEqual(next.queue.messages.map(({ event, state }) => [event.content, state]), texts.map((text) => [text, 'pending']))
  assert.deepEqual(next.client.outgoing().map(({ event }) => event.content), ['reply'])
})

test('a retry keeps finished uploads, unless they may have been deleted', async (t) => {
  const { client, queue } = await offline(t, 'cy')
  const room = client.room('team')
  const { mock } = t.mock.method(room, 'upload', async ({ size }) => (size === 1 ? { file_id: 'small' } : Promise.reject(new Error('full'))))
  const ended = ({ files }) => Promise.all(files.map((upload) => upload.info ?? new Promise((resolve) => upload.subscribe(resolve))))
  const message = queue.send('team', '', ['x', 'xx'].map((text) => new FileUpload(room, new Blob([text]))))
  await ended(message)
  queue.retry(message.event)
  await ended(message)
  assert.equal(mock.callCount(), 3)
  const later = Date.now() + 3_600_000
  t.mock.method(Date, 'now', () => later)
  queue.retry(message.event)
  await ended(message)
  assert.equal(mock.callCount(), 5)
})

test('a voice message keeps its duration through a reload and a retry', async (t) => {
  const first = await offline(t, 'di')
  await first.queue.send('team', '', [new FileUpload(first.client.room('team'), new Blob(['x']), 1500)]).stored
  await Promise.all([first.client.once('state'), first.client.close()])

  const client = await open({ servers: 'localhost', transports: [], app: 'shop', user: 'di', getToken: () => '' })
  t.after(() => client.close())
  await client.suspend()
  const { mock } = t.mock.method(client.room('team'), 'upload', async () => ({ file_id: 'voice' }))
  mock.mockImplementationOnce(() => Promise.reject(new Error('full')))
  const queue = uploadQueueOf(client)
  const failed = await new Promise((resolve) => queue.on('change', (message) => message.error && resolve(message)))
  queue.retry(failed.event)
  const { outgoing } = await new Promise((resolve) => queue.on('ready', resolve))
  assert.deepEqual([outgoing.event.type, JSON.parse(outgoing.event.content)], ['file', { file_id: 'voice', duration_ms: 1500 }])
})
