import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { followThread, listThreads } from '@starling-im/client/threads'
import { button, cluster, createGroup, open, picture, until } from './harness.js'

/** Creates a further group with a message, and returns its ID. */
async function addGroup(owner, member, title) {
  const room = randomUUID()
  const create = { room, access: 'ACCESS_GROUP', act_as: owner, settings: { title }, client_msg_id: room }
  await cluster.call('RoomService/CreateRoom', create)
  await cluster.call('RoomService/AddMembers', { room, users: [member], client_msg_id: randomUUID() })
  await cluster.call('MessageService/SendMessage', { room, act_as: owner, content: 'hello', client_msg_id: randomUUID() })
  return room
}

test('the list of mentions has pages, gains new ones, and loses what the user can no longer read', async (t) => {
  const { alice, bob, room } = await createGroup(t)
  const elsewhere = await addGroup(bob.user, alice.user, 'Elsewhere')
  const mention = (text, options) => room.send(text, { mentions: [alice.user], ...options }).committed
  const root = await room.send('the question').committed
  await mention('the oldest', { thread: root.seq })
  for (let i = 0; i < 20; i++) await mention(`filler ${i}`)
  const page = await open(t, { user: alice.user, at: { room: elsewhere }, react: 18 })
  await button(page, 'Mentions').click()
  const entries = page.locator('.starling-mentions .starling-words')
  await until(async () => (await entries.count()) === 20)
  await button(page.locator('.starling-mentions'), 'Show more').click()
  await until(async () => (await entries.count()) === 21)

  const all = await room.send('@channel lunch', { everyone: 'member' }).committed
  await until(async () => (await entries.first().textContent()) === '@channel lunch')
  await picture(page, 'mentions')
  await room.recall(all.seq).committed
  await until(async () => (await entries.first().textContent()) === 'filler 19')
  await entries.filter({ hasText: 'the oldest' }).click()
  await page.locator('.starling-thread [data-target]', { hasText: 'the oldest' }).waitFor()
  await room.kick(alice.user).committed
  await page.getByText('Messages that mention you appear here.').waitFor()
})

test('Mark all read covers threads and further pages, but not what arrives meanwhile', async (t) => {
  const { alice, bob, room } = await createGroup(t)
  const root = await room.send('the question').committed
  await followThread(alice.room(room.name), root.seq).committed
  await room.send('a reply', { thread: root.seq }).committed
  const rooms = []
  while (rooms.length < 220) {
    rooms.push(...(await Promise.all(Array.from({ length: 20 }, (_, i) => addGroup(bob.user, alice.user, `Room ${rooms.length + i}`)))))
  }
  const page = await open(t, { user: alice.user, at: { room: rooms.at(-1) } })
  await page.locator('.starling-tabs button', { hasText: 'Threads' }).getByRole('img').waitFor()
  await button(page, 'Mark all read').click()
  const confirm = button(page.getByRole('dialog'), 'Mark all read')
  await until(() => confirm.isEnabled())
  await bob.room(rooms[210]).send('meanwhile').committed
  await page.locator('.starling-conversations').getByText('meanwhile').waitFor()
  await confirm.click()
  await page.getByText('Marked as read').waitFor()
  const { unread, conversations } = await alice.conversations({ linearizable: true, limit: 500 })
  assert.equal(unread, 1)
  assert.equal((await listThreads(alice, { linearizable: true })).unreadThreads, 0)
  assert.ok(conversations.every((c) => c.unread === Number(c.room === rooms[210])))
})
