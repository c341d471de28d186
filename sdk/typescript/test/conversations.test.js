// Tests what the list transcripts in sdk/conformance/offline do not cover.
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import test from 'node:test'
import { watchBlocks } from '../dist/blocks.js'
import { watchConversations } from '../dist/conversations.js'
import { StarlingError } from '../dist/starling.js'
import { fresh, join } from './mesh.js'

const timeout = 120_000

async function watch(client) {
  const [page, changes] = [await client.conversations(), new EventEmitter()]
  const list = new Map(page.conversations.map((c) => [c.room, c]))
  await watchConversations(client, page, {
    known: () => list.values(),
    onChange(changed) {
      for (const c of changed) list.set(c.room, c)
      changes.emit('change')
    },
  })
  return async (room, condition = () => true) => {
    while (!list.has(room) || !condition(list.get(room))) await once(changes, 'change')
    return list.get(room)
  }
}

test('a list writes no message to the inbox, and catches up after a reconnect', { timeout }, async (t) => {
  const [alice, bob] = [await join(t, 'alice'), await join(t, fresh('bob'))]
  const [kept, left] = [alice.room(fresh('kept')), alice.room(fresh('left'))]
  const until = await watch(bob)
  await watchBlocks(bob)
  for (const room of [kept, left]) {
    await room.create('members').committed
    await bob.room(room.name).join().committed
    await until(room.name)
  }
  const { head } = await bob.conversations({ linearizable: true })
  kept.send('one')
  await until(kept.name, (c) => c.unread === 1)
  assert.equal((await bob.conversations({ linearizable: true })).head, head)

  await bob.suspend()
  await left.kick(bob.user).committed
  await kept.send('two').committed
  bob.resume()
  await until(kept.name, (c) => c.unread === 2)
  await until(left.name, (c) => c.role === 'outsider')
})

test('a stale entry keeps the preview of the same message', { timeout }, async (t) => {
  const bob = await join(t, fresh('bob'))
  const calls = t.mock.method(bob.session, 'call')
  const until = await watch(bob)
  const [, , push] = calls.mock.calls.find((call) => call.arguments[0].case === 'follow').arguments
  const room = bob.room(fresh('team'))
  await room.create('members').committed
  await room.send('hello').committed
  await until(room.name, (c) => c.last?.text === 'hello')
  const { value } = await bob.ask({ case: 'history', value: { room: `inbox/${bob.user}`, folded: true, newest: true, derived: true } }, 'page')
  const { conversation } = value.events[0].detail
  Object.assign(conversation, { stale: true, last: { ...conversation.last, text: '', preview: '' } })
  for (const want of ['hello', '']) {
    push({ case: 'listUpdate', value: { events: value.events, removed: [] } })
    assert.equal((await until(room.name, (c) => c.stale)).last.preview, want)
    conversation.last.seq++
  }
})

test('read receipts that exceed a frame come in pages', { timeout }, async (t) => {
  const bob = await join(t, 'bob')
  const all = Array.from({ length: 500 }, (_, i) => ({ user: `u${1000 + i}` }))
  t.mock.method(bob, 'query', async (_, [, limit, after]) => {
    if (!limit) throw new StarlingError('too_large', 'the answer exceeds a frame')
    return all.filter(({ user }) => user > after).slice(0, Number(limit))
  })
  assert.deepEqual(await bob.room('team').readers(), all)
})
