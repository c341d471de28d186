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
