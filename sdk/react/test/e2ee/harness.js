// Serves page.jsx. Each device is a browser context, with its own storage and renderer processes.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { basename } from 'node:path'
import { after } from 'node:test'
import { certifyDevice, generateCertificationKey } from '@starling-im/client/server'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { inCheckout } from '../browser.js'
import { fresh, mint, patience, run } from '../cluster.js'
import { button, messageOf, write } from '../kit/actions.js'
import { app, fra, key, stopNodes } from './nodes.js'

export * from '../kit/actions.js'
export * from './nodes.js'

const options = { minify: true, bundle: true, splitting: true, format: 'esm', jsx: 'automatic', write: false, metafile: true, outdir: '/' }
const { outputFiles, metafile } = await build({ entryPoints: [inCheckout('sdk/react/test/e2ee/page.jsx')], ...options })
const files = new Map(outputFiles.map(({ path, contents }) => [path, contents]))
const html = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Chat</title>
<link rel="stylesheet" href="page.css"><body style="margin: 0"><main></main><script type="module" src="page.js"></script>`

const server = createServer(({ url }, response) => {
  response.setHeader('Content-Type', !files.has(url) ? 'text/html' : url.endsWith('.css') ? 'text/css' : 'text/javascript')
  response.setHeader('Cache-Control', 'max-age=3600')
  response.end(files.get(url) ?? html)
})
await once(server.listen(0, '127.0.0.1'), 'listening')
// Chromium's own toolbar and address bar would cost each window a further renderer.
const args = [
  '--disable-gpu',
  '--use-fake-device-for-media-stream',
  '--use-fake-ui-for-media-stream',
  '--disable-features=InitialWebUI,WebUIReloadButton,WebUIToolbar,WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
]
const browser = await chromium.launch({ executablePath: (await run('which', ['chromium'])).stdout.trim(), timeout: patience, args })
const backendKeys = await generateCertificationKey()
after(async () => {
  await browser.close()
  server.close()
  await stopNodes()
})

/** Returns a browser context that lasts until the test ends. An uncaught error in it fails the test. */
export async function newContext(t) {
  const context = await browser.newContext({ viewport: { width: 1200, height: 760 }, reducedMotion: 'reduce', ignoreHTTPSErrors: true })
  const errors = []
  context.setDefaultTimeout(patience)
  context.on('weberror', (event) => errors.push(event.error().message))
  t.after(async () => {
    await context.close()
    assert.deepEqual(errors, [])
  })
  return context
}

/** Opens the chat on a new device. The page has `user`, `newTab`, and in `sent` all frames and requests. `keys: {}` turns encryption off. */
export async function newDevice(t, user, { keys = backendKeys, home, ...defaults } = {}) {
  const context = await newContext(t)
  await context.exposeFunction('certify', (key) => certifyDevice(keys.privateKey, { app, user, key }))
  async function newTab(change) {
    const { node = fra, ...props } = { ...defaults, ...change }
    const [page, sent] = [await context.newPage(), []]
    page.on('websocket', (socket) => socket.on('framesent', ({ payload }) => sent.push(payload)))
    page.on('request', (request) => sent.push(request.url(), JSON.stringify(request.headers()), request.postDataBuffer() ?? ''))
    Object.assign(props, { servers: node.url, user, token: mint(key, { sub: user, home }), publicKey: keys.publicKey })
    await page.goto(`http://127.0.0.1:${server.address().port}/?${new URLSearchParams({ props: JSON.stringify(props) })}`)
    await page.waitForFunction('!!window.client')
    return Object.assign(page, { user, newTab, sent, device: await page.evaluate('client.encryption?.ready()') })
  }
  return newTab()
}

export const newUsers = (t, names, options) => Promise.all(names.map((name) => newDevice(t, fresh(name), options)))

/** Returns the source files of the scripts that a page has requested. */
export const loadedSources = ({ sent }) =>
  Object.entries(metafile.outputs).flatMap(([file, { inputs }]) =>
    sent.some((url) => url.includes(`/${basename(file)}`)) ? Object.keys(inputs) : [],
  )

export const lockOf = (page, state = 'ready') => page.locator(`.starling-header [data-state=${state}]`)
export const unreadable = (page) => page.locator('article', { has: page.locator('[data-icon=lock]') })
export const show = (page, room) => page.evaluate((room) => window.show(room), room)

/** Fills in the dialog for a new conversation. */
export async function startConversation(page, title, users, encrypted = true) {
  await button(page, 'New conversation').click()
  await page.getByLabel('Encrypt end to end').setChecked(encrypted)
  await page.getByLabel('Room name').fill(title)
  for (const user of users) {
    await page.getByLabel('Add people').fill(user)
    await page.keyboard.press('Enter')
    await page.locator('.starling-chosen').getByText(user).waitFor()
  }
  await button(page, 'Create').click()
  await page.locator('dialog').waitFor({ state: 'detached' })
}

/** Creates a group as its users would, and returns its ID. */
export async function createGroup([owner, ...others], encrypted = true) {
  const title = fresh('Team')
  await startConversation(
    owner,
    title,
    others.map(({ user }) => user),
    encrypted,
  )
  for (const page of others) {
    await page.getByRole('button', { name: title }).click()
    await button(page.locator('.starling-placeholder'), 'Join').click()
    await (encrypted ? lockOf(page) : page.getByRole('textbox')).waitFor()
  }
  return owner.evaluate('room')
}

/** Sends a text, and waits until the sender and the readers show it as sent. */
export async function say(sender, text, ...readers) {
  await write(sender, text)
  for (const page of [sender, ...readers]) await messageOf(page, text).and(page.locator('[data-status=sent]')).waitFor()
}
