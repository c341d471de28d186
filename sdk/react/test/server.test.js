import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import * as starling from '@starling-im/react'
import { createElement as h } from 'react'
import { renderToString } from 'react-dom/server'

const getToken = () => assert.fail('the provider connects on the server')
const render = (...children) =>
  renderToString(h(starling.StarlingProvider, { servers: 'localhost:1', user: 'alice', getToken }, ...children))

test('all components render on a server', () => {
  const { ConversationList, RoomHeader, MessageList, Composer, Thread, LabelsProvider } = starling
  const all = [ConversationList, RoomHeader, MessageList, Composer, Thread].map((component) => h(component, { room: 'lobby', root: 1 }))
  const html = render(h(LabelsProvider, { labels: { writeMessage: '写消息' } }, ...all))
  for (const part of ['Loading…', 'Connecting…', 'role="log"', '写消息', 'Write a reply']) assert.ok(html.includes(part), part)
})

test('a label stands for a generated ID without a name', () => {
  const Name = ({ user }) => starling.useProfile(user).name
  const generated = h(Name, { user: crypto.randomUUID() })
  assert.equal(render(generated), 'Unknown user')
  assert.equal(render(h(starling.LabelsProvider, { labels: starling.chineseLabels }, generated)), '未知用户')
  assert.equal(render(h(Name, { user: 'bob' })), 'bob')
})

test('bad input gets an error that names it', () => {
  assert.throws(() => renderToString(h(starling.MessageList, { room: 'lobby' })), /inside a StarlingProvider/)
  assert.throws(() => renderToString(h(starling.StarlingProvider, { servers: 'localhost:1', getToken })), /invalid user undefined/)
  assert.throws(() => render(h(starling.MessageList, { room: '' })), /invalid room ""/)
  assert.throws(() => render(h(starling.Thread, { room: 'lobby', root: 0 })), /invalid seq 0/)
  assert.throws(() => render(h(() => void starling.usePresence(Array(257).fill('bob')))), /cannot watch 257 users/)
})

test('the hooks import no component and no DOM code', () => {
  const files = new Set([import.meta.resolve('@starling-im/react/hooks')])
  for (const file of files) {
    const code = readFileSync(new URL(file), 'utf8')
    assert.doesNotMatch(code, /(?<![#\w])(document|window|navigator|localStorage)\.\w|ResizeObserver|TextDecoder/, file)
    for (const [, name] of code.matchAll(/ from ['"](.+)['"]/g)) {
      assert.match(name, /^(\.\/|\.\.\/core\/|react$|react\/jsx-runtime$|@starling-im\/client)/, file)
      if (name.startsWith('.')) files.add(new URL(name, file).href)
    }
  }
  assert.ok(files.size > 10)
})
