import assert from 'node:assert/strict'
import { test } from 'node:test'
import { markAllRead } from '../dist/core/mark-all.js'

const conversation = (room, more) => ({ room, role: 'member', head: 9, messages: 7, unread: 1, mentions: [], ...more })
const thread = (room, lastSeq, ms, unread = 1) => ({ room, thread: 1, lastSeq, lastTime: new Date(ms), unread })

/** Returns a client that records its marks. `outcome` gives the state of each. */
function clientOf({ pages = {}, threads = [], outcome = () => 'committed' } = {}) {
  const marks = []
  const record = (text) => {
    const state = outcome(text)
    marks.push({ text, state, at: Date.now(), committed: state === 'failed' ? Promise.reject(new Error('refused')) : Promise.resolve() })
    return marks.at(-1)
  }
  const client = {
    user: 'ann',
    conversations: async ({ before }) => pages[before] ?? Promise.reject(new Error('unavailable')),
    ask: async () => ({ value: { threads: { threads } } }),
    threadOf: (thread) => thread,
    room: (name) => ({
      client,
      name,
      markRead: ({ seq, uncounted }) => record(`${name} ${seq}-${uncounted}`),
      mark: (mark) => record(`${name} ${JSON.stringify(mark)}`),
      publish: ({ threadState }) => record(`thread in ${threadState.room} ${threadState.read}`),
    }),
  }
  return { client, marks }
}

test('all pages are marked, but nothing that is newer than what was shown', async () => {
  const { client, marks } = clientOf({
    pages: {
      50: { conversations: [conversation('shown', { head: 12 }), conversation('second', { unread: 0, mentions: [8] })], first: 20, cut: 0 },
      20: { conversations: [conversation('third', { unread: 0, markedUnread: true, head: 0 })], first: 1, cut: 0 },
    },
    threads: [thread('new', 30, 900), thread('shown', 12, 800), thread('older', 4, 100)],
  })
  const skipped = [conversation('read', { unread: 0 }), conversation('left', { role: 'outsider' }), conversation('to', { role: 'invited' })]
  const threads = [thread('shown', 8, 500), thread('read', 5, 400, 0)]
  assert.equal(await markAllRead(client, { conversations: [conversation('shown'), ...skipped], secondPage: 50, threads }), 0)
  assert.deepEqual(
    marks.map(({ text }) => text),
    ['shown 9-2', 'second 9-2', 'third {"unread":false}', 'thread in shown 8', 'thread in older 4'],
  )
})

test('failures are reported, and a failed mark does not stop the others', async () => {
  const { client, marks } = clientOf({ outcome: (text) => (text.startsWith('b') ? 'failed' : 'committed') })
  const shown = { conversations: ['a', 'b', 'c'].map((room) => conversation(room)), secondPage: 0, threads: [] }
  assert.equal(await markAllRead(client, shown), 1)
  assert.equal(marks.length, 3)
  await assert.rejects(markAllRead(clientOf().client, { ...shown, secondPage: 50 }), /unavailable/)
})

test('marks stay within the rate limit of a session, and wait for a connection', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] })
  const pass = async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      await new Promise(setImmediate)
      t.mock.timers.tick(1000)
    }
  }
  let state = 'pending'
  const { client, marks } = clientOf({ outcome: () => state })
  const conversations = Array.from({ length: 400 }, (_, i) => conversation(`room ${i}`))
  const done = markAllRead(client, { conversations, secondPage: 0, threads: [] })
  await pass(60)
  assert.equal(marks.length, 50)
  state = 'committed'
  for (const mark of marks) Object.assign(mark, { state, at: Date.now() })
  await pass(30)
  assert.equal(await done, 0)
  assert.equal(marks.length, 400)
  for (const [i, { at }] of marks.entries()) assert.ok(i < 100 + (20 * (at - marks[0].at)) / 1000, `mark ${i} exceeds the limit`)
})
