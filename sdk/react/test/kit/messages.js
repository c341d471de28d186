import assert from 'node:assert/strict'
import { test } from 'node:test'
import { directRoom } from '@starling-im/client'
import { profilesOf } from '@starling-im/client/profiles'
import { checkAccessibility } from '../browser.js'
import { button, choose, createGroup, messageOf, open, picture, update, write } from './harness.js'

test('text stays text, links show their target, and code is highlighted on demand', async (t) => {
  const { bob, room, asAlice } = await createGroup(t)
  const markup = '<img src=x onerror=alert(1)>'
  await profilesOf(bob).set({ name: markup })
  const attachments = [await room.upload(new Blob(['x']), { name: `${markup}.txt` })]
  const text = `${markup} [a](javascript:alert(1))`
  const { seq } = await room.send(text, { attachments }).committed
  await room.send('[**https://bank.example**](https://other.example/login) ![cat](https://cats.example/a.png)', { replyTo: seq }).committed
  const page = await open(t, asAlice)
  await page.locator('.starling-byline', { hasText: markup }).waitFor()
  assert.deepEqual(await page.locator('.starling-text').allTextContents(), [
    text,
    'https://bank.example (other.example/login) cat (cats.example)',
  ])
  assert.equal(await page.locator('.starling-file bdi').innerText(), attachments[0].name)
  assert.equal(await page.locator('img, a:not([href^=https])').count(), 0)

  const chunks = () =>
    page.evaluate(() => performance.getEntriesByType('resource').flatMap(({ name }) => /\/(highlight|en|zh)-/.exec(name)?.[1] ?? []))
  assert.deepEqual(await chunks(), [])
  await write(page, `Try \`this\`:\n\`\`\`js\nconst tag = "${markup}" // text\n\`\`\``)
  await page.locator('.hljs-string', { hasText: markup }).waitFor()
  assert.deepEqual([await chunks(), await page.locator('img').count()], [['highlight'], 0])
  await picture(page, 'text')
})

test('users on React 18 and 19 react, quote, edit, pin, forward, report and delete', async (t) => {
  const { asAlice, asBob, alice: client } = await createGroup(t)
  const name = 'Zoë Núñez' // the search finds the users of all tests
  await profilesOf(client).set({ name })
  const [alice, bob] = [await open(t, asAlice), await open(t, { ...asBob, react: 18 })]
  await write(bob, 'The launch is on Monday')
  await messageOf(alice, 'launch').hover()
  await button(alice, 'React').click()
  await button(alice, 'More emoji').click()
  await button(alice, 'grinning face').waitFor()
  await picture(alice, 'emoji')
  await alice.keyboard.type('rocket\n')
  await button(bob, '🚀 1').click()
  await choose(alice, 'launch', 'Reply')
  await write(alice, 'Are you **sure**?')
  await bob.getByRole('textbox').fill('my draft')
  await choose(bob, 'launch', 'Edit')
  await write(bob, 'The launch is on Friday')
  await messageOf(alice, 'sure').getByText('on Friday').waitFor()
  assert.equal(await bob.getByRole('textbox').inputValue(), 'my draft')
  await choose(bob, 'launch', 'Pin message')
  await messageOf(alice, 'launch').getByTitle('Pinned').waitFor()
  await choose(bob, 'launch', 'Read by')
  await bob.getByRole('dialog').getByText(name).waitFor()
  await bob.keyboard.press('Escape')
  await checkAccessibility(alice, 'actions')

  await choose(alice, 'launch', 'Report')
  await alice.getByLabel('Spam').check()
  await picture(alice, 'report')
  await button(alice, 'Send report').click()
  await alice.getByText('Reported to the moderators').waitFor()
  await choose(bob, 'sure', 'Forward')
  await bob.getByRole('searchbox').fill(name)
  await bob.getByRole('dialog').getByRole('button', { name }).click()
  await choose(bob, 'launch', 'Delete')
  await button(bob, 'Cancel').click()
  await choose(bob, 'launch', 'Delete')
  await button(bob, 'Delete').click()
  await messageOf(alice, 'sure').getByText('Message deleted').waitFor()
  assert.doesNotMatch(await alice.getByRole('log').innerText(), /launch/)
  await update(alice, { room: directRoom(asAlice.user, asBob.user) })
  await alice.getByText(`Forwarded from ${name}`).waitFor()
})

test('a read receipt appears although its signal was lost', async (t) => {
  const { alice, room, asBob } = await createGroup(t)
  const page = await open(t, asBob)
  await write(page, 'I bring cake')
  await page.getByTitle('Sent').waitFor()
  const { events } = await room.messages({ linearizable: true })
  await alice.suspend() // without a connection, the mark is queued and the signal is dropped
  alice.room(room.name).markRead(events.at(-1))
  alice.resume()
  await page.getByTitle('Read', { exact: true }).waitFor()
})

test('a long press opens the menu, in a right-to-left layout', async (t) => {
  const { room, asAlice } = await createGroup(t)
  await room.send('مرحبا! هل نلتقي غدا؟').committed
  const page = await open(t, { ...asAlice, phone: true, dir: 'rtl' })
  await write(page, 'Yes, at noon.')
  await button(page, 'Send').tap()
  await page.getByTitle('Sent').waitFor()
  const texts = page.locator('.starling-text')
  assert.deepEqual(await texts.evaluateAll((all) => all.map((text) => getComputedStyle(text).direction)), ['rtl', 'ltr'])
  const [theirs, mine] = [await texts.first().boundingBox(), await texts.last().boundingBox()]
  assert.ok(mine.x < theirs.x, 'own messages are on the left')
  const input = await page.context().newCDPSession(page)
  await input.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: [{ x: theirs.x + 9, y: theirs.y + 9 }] })
  await page.getByRole('menu').waitFor()
  await input.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] })
  await picture(page, 'long-press')
  await button(page, '👍').tap()
  await button(page, '👍 1').waitFor()
})

test('parts, message types and labels can be replaced, and a renderer that throws affects one message', async (t) => {
  const { room, asAlice } = await createGroup(t)
  room.send('{"id":7}', { type: 'order' })
  room.send('{', { type: 'order' })
  await room.send('plain', { type: 'constructor' }).committed
  const page = await open(t, { ...asAlice, custom: true, chinese: true, expected: /JSON/ })
  for (const text of ['Order 7', '无法显示此消息']) await page.getByText(text).waitFor()
  await page.locator('[data-custom-avatar] > .starling-avatar').first().waitFor()
  await messageOf(page, 'plain').hover()
  await button(page, '更多操作').click()
  assert.equal(await page.getByRole('menu').innerText(), '复制文字')
})
