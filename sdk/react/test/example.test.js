import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { after, test } from 'node:test'
import { directRoom } from '@starling-im/client'
import { runBot } from '@starling-im/client/chatai'
import { profilesOf } from '@starling-im/client/profiles'
import { checkAccessibility, exampleFiles, inCheckout, startExample } from './browser.js'
import { createRoom, fresh, startCluster, startProxy } from './cluster.js'

const cluster = await startCluster()
const proxy = await startProxy({ after }, cluster.url)
const app = await startExample({ ...cluster, url: proxy.url })
after(() => app.stop().finally(cluster.stop))

const read = (path) => readFile(inCheckout(path), 'utf8')
const messageOf = (page, text) => page.getByRole('article').filter({ hasText: text })
const sent = (page, text) => messageOf(page, text).and(page.locator('[data-status=sent]'))

async function write(page, text, name = 'Write a message') {
  await page.getByRole('textbox', { name }).fill(text)
  await page.keyboard.press('Enter')
}

test('the example has at most 40 lines, and is the first example of the README', async () => {
  const sources = (await exampleFiles()).filter((name) => !name.startsWith('package'))
  const source = (await Promise.all(sources.map((name) => read(`examples/react/${name}`)))).join('')
  const lines = source.trimEnd().split('\n')
  assert.ok(lines.length <= 40 && lines.every((line) => line.length <= 140), `${sources} have ${lines.length} lines`)
  assert.equal(/```jsx?\n(.*?)```/s.exec(await read('sdk/react/README.md'))[1], await read('examples/react/main.jsx'))
})

test('the whole chat takes at most 15 lines', async (t) => {
  assert.ok((await read('examples/react/main.jsx')).trimEnd().split('\n').length <= 15)
  const page = await app.open(t, fresh('alice'), '')
  const click = (name) => page.getByRole('button', { name }).click()
  await write(page, 'a needle')
  await sent(page, 'a needle').waitFor()
  await click('Members')
  await click('Actions for helper')
  await page.keyboard.press('Escape')
  await page.getByTitle('Profile and settings').click()
  await page.getByRole('radio', { name: 'Everyone', checked: true }).waitFor()
  await page.keyboard.press('Escape')
  await click('Threads')
  await page.getByText('Threads that you start').waitFor()
  await click('Search messages')
  await page.getByRole('searchbox').fill('needle')
  await page.locator('mark').click()
  await page.locator('[data-target]').waitFor()
})

test('the package has its license and types', async () => {
  const installed = (path) => readFile(`${app.dir}/node_modules/@starling-im/react/${path}`, 'utf8')
  assert.equal(await installed('LICENSE'), await read('LICENSE'))
  assert.match(await installed('dist/hooks/index.d.ts'), /useMessages/)
})

test('an answer appears while it is written, and can be stopped', async (t) => {
  const model = new EventEmitter()
  const helper = await cluster.connect(t, 'helper')
  helper.setPresence('online')
  await runBot(helper, async function* ({ signal }) {
    const finish = once(model, 'finish', { signal })
    finish.catch(() => {})
    yield 'Starlings are songbirds that '
    await finish
    yield 'fly in large flocks, called murmurations.'
  })
  const page = await app.open(t, fresh('alice'))
  await write(page, 'What is a starling?')
  const answer = messageOf(page, 'Starlings are songbirds that')
  await answer.getByRole('button', { name: 'Stop' }).waitFor()
  await page.getByText('Online').waitFor()
  assert.doesNotMatch(await answer.innerText(), /flocks/)
  await checkAccessibility(page, 'answer')
  model.emit('finish')
  await answer.locator('[aria-busy=false]', { hasText: 'that fly in large flocks' }).waitFor()

  await write(page, 'Tell me again')
  await answer.nth(1).getByRole('button', { name: 'Stop' }).click()
  await answer.nth(1).getByText('Stopped').waitFor()
  assert.equal(await page.getByRole('article').count(), 4)
})

test('a group has invitations, failed and pending sends, plain text, files and threads', async (t) => {
  const [me, bob] = [fresh('alice'), await cluster.connect(t, 'bob')]
  await profilesOf(bob).set({ name: 'Bob <b>' })
  await bob.room(directRoom(me, 'bob')).send('Lunch at noon?').committed
  const room = await createRoom(bob, 'group')
  await Promise.all([room.set('title', 'Design team').committed, room.invite(me).committed])
  const page = await app.open(t, me)
  await page.getByRole('textbox').fill('a draft for helper')
  await page.getByRole('button', { name: 'Design team' }).click()
  await page.getByRole('textbox').waitFor({ state: 'detached' }) // only members can write
  await page.getByRole('button', { name: 'Accept invitation' }).click()
  await page.getByText(/joined/).waitFor()
  assert.equal(await page.getByRole('textbox').inputValue(), '')

  // The page cannot know of a mute that begins while it is offline.
  proxy.cut()
  t.after(proxy.restore)
  await page.getByText('Connecting…').waitFor()
  await write(page, 'Hello, everyone')
  await room.mute(me, new Date(Date.now() + 3_600_000)).committed
  proxy.restore()
  await messageOf(page, 'Hello, everyone').getByText('Not sent').waitFor()
  await room.mute(me, new Date(0)).committed

  const markup = '<img src=x onerror=alert(1)> stays as text'
  await room.send(markup).committed
  const file = await room.upload(new Blob(['the plan']), { name: 'plan.txt' })
  const { seq } = await room.send(`@${me} can you review the plan before Friday?`, { mentions: [me], attachments: [file] }).committed
  await Promise.all([room.react(seq, '👍').committed, room.send('The second page matters most.', { thread: seq }).committed])
  await page.getByRole('log').getByText(markup, { exact: true }).waitFor()
  assert.equal(await page.locator('main img, main b:not(.starling-mention)').count(), 0)
  await page.getByRole('button', { name: '👍 1' }).click()
  await page.getByRole('button', { name: '👍 2', pressed: true }).waitFor()
  await checkAccessibility(page, 'group')
  await page.getByRole('button', { name: 'Retry' }).click()
  await sent(page, 'Hello, everyone').waitFor()
  const [tab] = await Promise.all([page.context().waitForEvent('page'), page.getByRole('button', { name: 'plan.txt' }).click()])
  await tab.getByText('the plan').waitFor()
  await tab.close()

  await page.getByRole('button', { name: '1 reply' }).click()
  await write(page, 'I will read it today.', 'Write a reply')
  await sent(page.getByRole('log', { name: 'Thread' }), 'I will read it today.').waitFor()
  await page.getByRole('button', { name: '2 replies' }).waitFor()
  await page.getByRole('log', { name: 'Thread' }).getByText('The second page').waitFor()
  await page.getByRole('textbox', { name: 'Write a reply' }).press('Escape')
  await page.locator('button:focus', { hasText: '2 replies' }).waitFor()
  await page.keyboard.press('Enter')
  await page.getByRole('log', { name: 'Thread' }).getByText('can you review').waitFor()
  await checkAccessibility(page, 'thread')

  proxy.cut()
  await page.getByText('Connecting…').waitFor()
  await write(page, 'Sent while offline')
  await messageOf(page, 'Sent while offline').getByText('Sending…').waitFor()
  proxy.restore()
  await sent(page, 'Sent while offline').waitFor()
})

test('Enter does not send during IME composition, or with Shift', async (t) => {
  const page = await app.open(t, fresh('alice'))
  const field = page.getByRole('textbox')
  const input = await page.context().newCDPSession(page)
  const enter = (windowsVirtualKeyCode) => input.send('Input.dispatchKeyEvent', { type: 'rawKeyDown', key: 'Enter', windowsVirtualKeyCode })
  await field.focus()
  await input.send('Input.imeSetComposition', { text: 'nihao', selectionStart: 5, selectionEnd: 5 })
  await enter(13)
  await input.send('Input.insertText', { text: '你好' })
  await enter(229) // Safari's order: after the composition has ended
  await field.press('Shift+Enter')
  await field.press('x')
  await field.press('Enter')
  await sent(page, 'x').waitFor()
  assert.deepEqual(await page.locator('.starling-text').allTextContents(), ['你好\nx'])
})
