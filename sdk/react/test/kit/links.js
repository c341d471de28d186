import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createRoom, sendMany } from '../cluster.js'
import { choose, createGroup, open, update } from './harness.js'

test('a link leads to an old reply in a channel that the user has not joined', async (t) => {
  const { alice, bob } = await createGroup(t)
  const room = await createRoom(bob, 'members')
  const root = await room.send('the question').committed
  const reply = await room.send('the answer', { thread: root.seq }).committed
  const later = await sendMany(room, 'later', 70)
  const at = { room: room.name, seq: reply.seq, thread: root.seq }
  const page = await open(t, { user: alice.user, at, react: 18 })
  await page.locator('.starling-thread [data-target]', { hasText: 'the answer' }).waitFor()
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await choose(page, 'the answer', 'Copy link')
  await page.getByText('Copied').waitFor()
  assert.deepEqual(JSON.parse(await page.evaluate(() => navigator.clipboard.readText())), at)
  await update(page, { at: { room: room.name, seq: later[64].seq } })
  await page.locator('[data-target]', { hasText: 'later 65' }).waitFor()
})
