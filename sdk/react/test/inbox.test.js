import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Inbox } from '../dist/core/inbox.js'

test('a stale list is polled until its inbox can be subscribed to', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const page = (unread, stale) => ({ conversations: [{ room: 'line', unread }], head: 1, first: 1, cut: 0, stale })
  const pages = [page(1, true), page(2, true), page(3)]
  const subscribe = t.mock.fn(async () => {})
  const inbox = new Inbox({ conversations: async () => pages.shift() }, subscribe)
  await inbox.start()
  for (const want of ['1 true 0', '2 true 0', '3 undefined 1', '3 undefined 1']) {
    assert.equal(`${inbox.state.byRoom.get('line').unread} ${inbox.state.stale} ${subscribe.mock.callCount()}`, want)
    t.mock.timers.tick(5000)
    await new Promise(setImmediate)
  }
  assert.equal(inbox.state.error, undefined)
  inbox.stop()
})

for (const method of ['loadMore', 'reload']) {
  test(`the page of ${method} does not overwrite an entry that has changed meanwhile`, async (t) => {
    const pages = [
      [],
      [
        { room: 'busy', version: 1 },
        { room: 'quiet', version: 3 },
      ],
    ]
    let watcher
    const inbox = new Inbox(
      {
        conversations: async () => ({ conversations: pages.shift(), first: 2 ** 50 + pages.length, cut: 0 }),
      },
      async (_client, _page, latest) => {
        watcher = latest
      },
    )
    t.after(() => inbox.stop())
    await inbox.start()
    const loaded = inbox[method]()
    watcher.onChange([{ room: 'busy', version: 2 }])
    await loaded
    assert.deepEqual(
      Array.from(watcher.known(), ({ version }) => version),
      [2, 3],
    )
  })
}

test('the list pages to unread conversations that the node does not send, and no further', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const pages = [1, 0, 3, 0].map((unread, i) => ({ conversations: [{ room: `r${i}`, unread }], unread: 4, first: 9 - i, cut: 0 }))
  const inbox = new Inbox({ conversations: async () => pages.shift() }, async () => {})
  t.after(() => inbox.stop())
  await inbox.start()
  t.mock.timers.tick(2000)
  await new Promise(setImmediate)
  assert.deepEqual([...inbox.state.byRoom.keys()], ['r0', 'r1', 'r2'])
})

test('a stale list alerts once for each new message, and not for its first page', async (t) => {
  const page = (seq) => ({ conversations: [{ room: 'line', unread: seq, last: { seq, time: new Date(seq) } }], epoch: 0, stale: true })
  const [pages, alerts] = [[1, 2, 2].map(page), []]
  const inbox = new Inbox({ conversations: async () => pages.shift() })
  t.after(() => inbox.stop())
  inbox.onAlert((alert) => alerts.push(alert))
  while (pages.length > 0) await inbox.reload()
  assert.deepEqual(alerts, [{ room: 'line', seq: 2, unfiltered: true }])
})
