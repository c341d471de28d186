// Runs each example of the README on a mesh, until it has said something and all is sent.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import * as blocks from '../dist/blocks.js'
import * as conversations from '../dist/conversations.js'
import * as profiles from '../dist/profiles.js'
import * as push from '../dist/push.js'
import * as search from '../dist/search.js'
import * as sdk from '../dist/starling.js'
import * as streams from '../dist/streams.js'
import { join, servers, tokenOf } from './mesh.js'

const page = readFileSync(new URL('../README.md', import.meta.url), 'utf8')
const examples = [...page.matchAll(/## (.*)\n(?:(?!\n## )[^])*?<!-- run -->\n```js\n([^]*?)```/g)]
const AsyncFunction = (async () => {}).constructor

test('the README has examples', () => assert.equal(examples.length, page.match(/<!-- run -->/g).length))

for (const [, name, code] of examples) {
  test(name, { timeout: 20_000 }, async (t) => {
    const here = { ...sdk, ...streams, ...profiles, ...blocks, ...conversations, ...search, ...push, fetchToken: () => tokenOf('alice'), connect: (options) => join(t, 'alice', { ...options, servers }) }
    const client = await here.connect({})
    client.room('lobby').send('here I am')
    const body = code.replace(/import (.*) from '@starling-im\/client(?:\/\w+)?'/, 'const $1 = sdk').replace('const client =', 'client =')
    let said
    const spoken = new Promise((resolve) => { said = resolve })
    await new AsyncFunction('sdk', 'client', 'console', body)(here, client, { log: said })
    await spoken
    await Promise.all(client.outgoing().map((message) => message.committed))
  })
}
