import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findLinks } from '../dist/content/autolink.js'
import { realTarget } from '../dist/content/links.js'
import { mayBeAnswer } from '../dist/core/message.js'

test('a link shows its target unless its label is that address', () => {
  for (const [label, href, want] of [
    ['https://a.example/x?y', 'https://a.example/x?y', undefined],
    ['a.example', 'https://a.example/', undefined],
    ['me@a.example', 'mailto:me@a.example', undefined],
    ['me@a.example', 'mailto:you@b.example', 'you@b.example'],
    ['a.example', 'https://a.example.b.example/x', 'a.example.b.example'],
    ['a\u2024example', 'https://b.example', 'b.example'],
    ['a.example/safe', 'https://a.example/other?to=b', 'a.example/other?to=b'],
    ['https://a.example@b.example', 'https://a.example@b.example', 'b.example'],
    ['https://\u0430.example', 'https://\u0430.example', 'xn--80a.example'],
    ['a.example', 'https://[', 'https://['],
  ]) {
    assert.equal(realTarget(label, href), want, label)
  }
})

test('a host may have underscores, or no dot', () => {
  for (const href of ['http://wiki', 'http://wiki:8080/a', 'https://my_app.example.com/a_b', 'http://build_1:80/', 'https://_a.b_.example'])
    assert.deepEqual(findLinks(`see ${href}.`), [{ start: 4, end: 4 + href.length, href }])
})

test("a bot's answer is recognized in a forward, so that its link gets no preview", () => {
  assert.equal(mayBeAnswer({ stream: { state: 'done' } }), true)
  assert.equal(mayBeAnswer({ forward: { user: 'helper' }, subject: 'alice' }), true)
  assert.equal(mayBeAnswer({ forward: { user: 'bob' } }), false)
  assert.equal(mayBeAnswer({ subject: 'alice' }), false)
})
