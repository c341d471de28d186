// Tests early copies in virtual time, with a mock client.
import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import { chineseLabels, Message, StarlingProvider, UIProvider } from '@starling-im/react'
import { createElement as h } from 'react'
import { renderToStaticMarkup } from 'react-dom/server'
import { Timeline } from '../dist/core/timeline.js'
import { unsentOf } from '../dist/core/unsent.js'
import { ListContext } from '../dist/list/context.js'

const eventOf = (id, more) => ({
  room: 'team',
  kind: 'message',
  type: '',
  user: 'alice',
  id,
  seq: 0,
  content: id,
  time: new Date(0),
  removed: false,
  ...more,
})
const copyOf = (id, more) => eventOf(id, { early: true, ...more })
const shown = (timeline) => timeline.state.messages.map(({ status, text }) => `${status} ${text}`.trim())

/** A room of bob's client. The test emits its events. */
function mockRoom(t) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] })
  const emitter = new EventEmitter()
  const on = (name, listener) => emitter.on(name, listener) && (() => emitter.off(name, listener))
  const room = {
    name: 'team',
    history: [],
    subscriptions: [],
    readMarks: [],
    on,
    emit: (name, value) => emitter.emit(name, value),
    async messages({ before = Number.POSITIVE_INFINITY, after, oldest, limit }) {
      const range = room.history.filter(({ seq }) => seq > after && seq < before)
      const events = oldest ? range.slice(0, limit) : range.slice(-limit)
      return { events, head: room.history.length, epoch: 1, first: events[0]?.seq ?? 1, last: events.at(-1)?.seq ?? after, cut: 0 }
    },
    subscribe: async (options) => room.subscriptions.push(options),
    unsubscribe() {},
    markRead: ({ seq }) => room.readMarks.push(seq),
    /** Adds an event to the history, without delivering it. */
    store: (id, more) => room.history[room.history.push(eventOf(id, { seq: room.history.length + 1, ...more })) - 1],
    commit: (id, more) => room.emit('event', room.store(id, more)),
    /** Reports the state of a message of bob, and returns it. */
    send(id, state, seq = 0) {
      const event = eventOf(id, { user: 'bob', seq })
      const message = { room: 'team', state, event, stored: Promise.resolve(true), committed: new Promise(() => {}) }
      room.emit('outgoing', message)
      return message
    },
    async open(options) {
      const timeline = new Timeline(room.client, room.name, options)
      t.after(() => timeline.stop())
      timeline.start()
      await timeline.loaded
      return timeline
    },
  }
  room.client = { user: 'bob', state: 'connected', persistence: {}, on, outgoing: () => [], room: () => room }
  return room
}

test('a timeline asks for copies, unless the provider turns them off', async (t) => {
  const room = mockRoom(t)
  for (const props of [{}, { early: false }]) {
    renderToStaticMarkup(h(StarlingProvider, { client: room.client, ...props }))
    await room.open()
  }
  assert.deepEqual(
    room.subscriptions.map(({ early, pending }) => ({ early, pending })),
    [
      { early: true, pending: false },
      { early: false, pending: false },
    ],
  )
})

test('the commit replaces a copy under the same key, with no state in between', async (t) => {
  const room = mockRoom(t)
  const [timeline, states] = [await room.open(), new Set()]
  timeline.subscribe(() => states.add(timeline.state.messages.map(({ key, status, seq }) => `${key} ${status} ${seq}`).join()))
  room.emit('pending', [copyOf('hi')])
  room.commit('hi')
  room.emit('pending', [])
  t.mock.timers.tick(20_000)
  assert.deepEqual([...states], ['["alice","hi"] early 0', '["alice","hi"] sent 1'])
})

test('a copy outlasts its end, is unconfirmed after 1 s and undelivered after 15 s, until a commit', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  const after = (delay) => {
    t.mock.timers.tick(delay)
    return shown(timeline).join()
  }
  room.emit('pending', [copyOf('hi', { id: '1', attachments: [{ file_id: 'f', name: 'secret.txt' }], metadata: { secret: 1 } })])
  room.emit('pending', [])
  assert.deepEqual([999, 1, 13_999].map(after), ['early hi', 'unconfirmed hi', 'unconfirmed hi'])
  room.emit('pending', [copyOf('hi', { id: '1' })]) // of the resend
  assert.equal(after(1), 'undelivered')
  assert.doesNotMatch(JSON.stringify(timeline.state.messages), /"hi"|secret/)
  room.commit('hi', { id: '1' })
  assert.deepEqual(shown(timeline), ['sent hi'])
})

test('an undelivered copy stays last, and goes with the first event after a minute', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.emit('pending', [copyOf('lost')])
  t.mock.timers.tick(59_999)
  room.emit('pending', [copyOf('next')])
  assert.deepEqual(shown(timeline), ['early next', 'undelivered'])
  room.commit('next')
  t.mock.timers.tick(1)
  assert.deepEqual(shown(timeline), ['sent next', 'undelivered'])
  room.commit('last')
  assert.deepEqual(shown(timeline), ['sent next', 'sent last'])
})

test('a copy of a loaded message is ignored', async (t) => {
  const room = mockRoom(t)
  room.store('hi')
  const timeline = await room.open()
  room.emit('pending', [copyOf('hi'), copyOf('hi', { user: 'carol' })])
  assert.deepEqual(shown(timeline), ['sent hi', 'early hi'])
})

test('a reload of the history replaces the copies, even if their commits lie before its page', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.emit('pending', [copyOf('first'), copyOf('last')])
  room.emit('pending', [])
  for (const id of ['first', ...Array(100).keys(), 'last']) room.store(String(id))
  room.emit('end', { code: 'too_far' })
  assert.deepEqual(shown(timeline), ['early first', 'early last'])
  await timeline.loaded
  assert.deepEqual(shown(timeline).slice(-2), ['sent 99', 'sent last'])
})

test('a window that does not reach the newest message has no copies', async (t) => {
  const room = mockRoom(t)
  for (const id of Array(200).keys()) room.store(String(id))
  const timeline = await room.open()
  await timeline.jumpTo(1)
  room.emit('pending', [copyOf('committed'), copyOf('hi')])
  assert.equal(shown(timeline).at(-1), 'sent 59')
  room.commit('committed')
  for (const id of Array(100).keys()) room.commit(`later ${id}`)
  await timeline.jumpTo()
  assert.deepEqual(shown(timeline).slice(-2), ['sent later 99', 'early hi'])
})

test('the user’s own message shows once, in the place of its copy', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.send('mine', 'pending')
  room.emit('pending', [copyOf('before'), copyOf('mine', { user: 'bob' }), copyOf('after')])
  assert.deepEqual(shown(timeline), ['early before', 'pending mine', 'early after'])
  room.send('mine', 'committed', 2)
  assert.deepEqual(shown(timeline), ['early before', 'sent mine', 'early after'])
  room.commit('before')
  room.commit('mine', { user: 'bob' })
  assert.deepEqual(shown(timeline), ['sent before', 'sent mine', 'early after'])
})

test('a discarded message does not come back as its copy', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  const copies = [copyOf('mine', { user: 'bob' })]
  room.emit('pending', copies)
  unsentOf(room.client).keep({ ...room.send('mine', 'failed'), committed: Promise.reject(new Error('refused')) })
  await new Promise(setImmediate)
  unsentOf(room.client).discard(timeline.state.messages[0])
  room.emit('pending', copies)
  assert.deepEqual(shown(timeline), [])
})

test('a send that the node queues after its copy waits for delivery, however long', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.emit('pending', [copyOf('hi')])
  room.emit('pending', [eventOf('hi')])
  t.mock.timers.tick(20_000)
  assert.deepEqual(shown(timeline), ['accepted hi'])
  room.commit('hi')
  assert.deepEqual(shown(timeline), ['sent hi'])
})

test('a copy of a reply is in its thread, and in the room only if the reply says so', async (t) => {
  const room = mockRoom(t)
  const parent = await room.open()
  const thread = await room.open({ thread: { root: 1, parent } })
  room.emit('pending', [
    copyOf('waves', { kind: 'action' }),
    copyOf('reply', { thread: 1 }),
    copyOf('both', { thread: 1, alsoInRoom: true }),
  ])
  assert.deepEqual(shown(parent), ['early waves', 'early both'])
  assert.deepEqual(shown(thread), ['early reply', 'early both'])
})

test('a copy does not move the read position', async (t) => {
  const room = mockRoom(t)
  room.store('old')
  const timeline = await room.open()
  room.emit('pending', [copyOf('hi')])
  timeline.markRead()
  assert.deepEqual(room.readMarks, [1])
})

test('copies vanish when the reader loses the room', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.emit('pending', [copyOf('hi')])
  room.emit('end', { code: 'not_member' })
  assert.deepEqual(shown(timeline), [])
})

test('a timeline keeps the newest 200 copies', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  const copies = Array.from({ length: 201 }, (_, i) => copyOf(String(i)))
  room.emit('pending', copies)
  room.emit('pending', copies)
  assert.deepEqual([shown(timeline).length, shown(timeline)[0]], [200, 'early 1'])
})

function render(message, { labels = {}, list = {} } = {}) {
  const inList = h(ListContext.Provider, { value: list }, h(Message, { message }))
  return renderToStaticMarkup(h(StarlingProvider, { client: undefined }, h(UIProvider, { labels }, inList)))
}

for (const [labels, unconfirmed, undelivered] of [
  [{}, 'Not confirmed yet', 'Not delivered'],
  [chineseLabels, '尚未确认', '未送达'],
]) {
  test(`a copy has no actions and opens no file, and says "${unconfirmed}" and "${undelivered}"`, async (t) => {
    const room = mockRoom(t)
    const timeline = await room.open()
    const attachments = [{ file_id: 'f', name: 'plan.txt' }]
    const parts = ['good morning', 'plan.txt', 'disabled', 'starling-toolbar', unconfirmed, undelivered]
    const visible = () => parts.filter((part) => render(timeline.state.messages[0], { labels }).includes(part))
    room.emit('pending', [copyOf('good morning', { attachments })])
    assert.deepEqual(visible(), ['good morning', 'plan.txt', 'disabled'])
    t.mock.timers.tick(1000)
    assert.deepEqual(visible(), ['good morning', 'plan.txt', 'disabled', unconfirmed])
    t.mock.timers.tick(14_000)
    assert.deepEqual(visible(), [undelivered])
    room.commit('good morning', { attachments })
    assert.deepEqual(visible(), ['good morning', 'plan.txt', 'starling-toolbar'])
  })
}

test('the copy of a blocked user is hidden', async (t) => {
  const room = mockRoom(t)
  const timeline = await room.open()
  room.emit('pending', [copyOf('good morning')])
  const html = render(timeline.state.messages[0], { list: { blocked: new Set(['alice']) } })
  assert.deepEqual([html.includes('good morning'), html.includes('starling-notice')], [false, true])
})
