import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listThreads } from '@starling-im/client/threads'
import { createRoom, patience, sendMany } from '../cluster.js'
import { button, createGroup, names, open, person, picture, until, update, write } from './harness.js'

const inView = (page, selector) =>
  page.waitForFunction((selector) => {
    const element = document.querySelector(selector)
    const [box, list] = [element, element?.closest('[role=log]')].map((e) => e?.getBoundingClientRect())
    return box && box.top >= list.top && box.bottom <= list.bottom + 1
  }, selector)

const row = (seq) => `[data-seq="${seq}"]`

test('a room opens at the first unread message, and only what was seen is marked as read', async (t) => {
  const { alice, bob, room, asAlice } = await createGroup(t)
  const entry = async () => (await alice.conversations({ linearizable: true })).conversations[0]
  const old = (await sendMany(room, 'old', 20)).at(-1).seq
  await alice.room(room.name).markRead((await room.messages()).events.at(-1)).committed
  const last = (await sendMany(room, 'new', 200)).at(-1).seq
  await until(async () => (await entry()).unread === 200)

  // A search hit at the very end.
  const page = await open(t, { ...asAlice, react: '19-production', target: { seq: last } })
  await inView(page, `${row(last)}[data-target]`)
  await button(page, 'Jump to first unread').waitFor()
  await picture(page, 'skipped')
  await page.evaluate((name) => window.client.room(name).mark({ pinned: true }).committed, room.name) // follows any read mark
  assert.equal((await entry()).unread, 200)

  await update(page, { room: (await createRoom(bob)).name, target: undefined })
  await page.getByText('created the room').waitFor()
  await update(page, asAlice)
  await inView(page, `${row(old + 1)} .starling-divider`)
  await picture(page, 'unread')
  await until(async () => (await entry()).read > old)
  const { read } = await entry()
  await inView(page, row(read))
  await page.getByRole('log').evaluate((list) => list.scrollBy(0, 900))
  await until(async () => (await entry()).read > read + 10)
  assert.ok((await entry()).unread > 100)
  await button(page, 'Jump to latest').click()
  await inView(page, row(last))
  await until(async () => (await entry()).unread === 0)
})

test('a thread opens at its first unread reply, is marked as read, and can be unfollowed', async (t) => {
  const { alice, room, asAlice } = await createGroup(t)
  const { seq } = await alice.room(room.name).send('What do you think?').committed
  await sendMany(room, 'reply', 70, { thread: seq })
  const unread = async () => (await listThreads(alice)).threads[0]?.unread
  await until(async () => (await unread()) === 70)
  const page = await open(t, { ...asAlice, react: 18 })
  await button(page, '70 replies').click()
  await inView(page, `${row(seq + 1)} .starling-divider`)
  await until(async () => (await unread()) < 70)
  assert.ok((await unread()) > 40)
  await picture(page, 'thread')
  await page.getByLabel('Also send to the conversation').check()
  await write(page, 'Agreed')
  await page.getByRole('log', { name: 'Messages' }).getByText('Agreed').waitFor()
  await button(page, 'Unfollow').click()
  await button(page, 'Follow').waitFor()
  assert.equal(await unread(), undefined)
})

/** Runs in the page: scrolls to the row `goal` in steps, and checks in each frame that the row in the middle stays in place. */
async function scrollThrough({ up, goal, patience }) {
  const list = document.querySelector('[role=log]')
  const rows = () => [...list.querySelectorAll('[data-seq]')]
  const distance = () => (up ? list.scrollTop : list.scrollHeight - list.scrollTop - list.clientHeight)
  const seen = new Set(rows().map(({ dataset }) => Number(dataset.seq)))
  let most = 0
  while (!seen.has(goal)) {
    list.dispatchEvent(new WheelEvent('wheel'))
    list.scrollTop += (up ? -1 : 1) * (distance() - 200)
    const row = rows().find((row) => row.offsetTop + row.offsetHeight > list.scrollTop + list.clientHeight / 2)
    const { top } = row.getBoundingClientRect()
    const deadline = Date.now() + patience
    do {
      if (Date.now() > deadline) throw new Error(`nothing loads beyond row ${row.dataset.seq}`)
      await new Promise(requestAnimationFrame)
      const moved = row.getBoundingClientRect().top - top
      if (Math.abs(moved) > 1) throw new Error(`row ${row.dataset.seq} has moved by ${moved} pixels`)
      most = Math.max(most, rows().length)
      for (const { dataset } of rows()) seen.add(Number(dataset.seq))
    } while (distance() < 800 && !seen.has(goal))
  }
  return { seen: seen.size, most }
}

const count = process.env.STARLING_LONG ? 10_000 : 700

test(`${count} messages load without moving the text, in at most 140 rows`, { timeout: 900_000 }, async (t) => {
  const room = await createRoom(await person(t, names.bob))
  for (let sent = 0; sent < count; sent += 100) {
    const author = await person(t, `Author ${sent}`)
    await sendMany(author.room(room.name), sent % 200 ? 'one line' : 'two\nlines', 100)
    author.close()
  }
  const page = await open(t, { user: (await person(t, names.alice)).user, room: room.name, react: '19-production' })
  await inView(page, row(count + 1))
  assert.deepEqual(await page.evaluate(scrollThrough, { up: true, goal: 1, patience }), { seen: count + 1, most: 140 })
  assert.equal((await page.evaluate(scrollThrough, { up: false, goal: 620, patience })).most, 140)
  await write(page, 'back at the end')
  await inView(page, row(count + 2))
  await room.send('a new one').committed
  await inView(page, row(count + 3))
})
