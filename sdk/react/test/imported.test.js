import assert from 'node:assert/strict'
import { test } from 'node:test'
import { skipImported } from '../dist/core/imported.js'
import { timeOf } from '../dist/core/message.js'

/** Skips from `read` in a history of runs, which are imported and live in turn. */
async function skip(read, ...runs) {
  let uncounted = 0
  const events = runs
    .flatMap((length, i) => Array(length).fill(i % 2 === 0))
    .map((imported, i) => {
      uncounted += Number(imported)
      return { seq: i + 1, kind: 'message', imported, uncounted }
    })
  let requests = 0
  const messages = async ({ after, limit }) => {
    assert.ok(++requests < 20)
    return { events: events.slice(after, after + limit) }
  }
  return skipImported({ messages }, read, events.at(-60))
}

test('a read position skips imported history, and no live message', async () => {
  assert.equal(await skip(0, 400, 1), 341)
  assert.equal(await skip(0, 50_000, 300), 50_000)
  assert.equal(await skip(0, 400, 1, 400, 1), 400)
  assert.equal(await skip(0, 5, 300), 5)
  assert.equal(await skip(410, 400, 300), 410)
})

test('only an imported message can claim an earlier time', () => {
  const shown = (imported, original_ts) => +timeOf({ time: new Date(9), imported, metadata: { original_ts } })
  assert.deepEqual([shown(true, 5), shown(false, 5), shown(true, '5'), shown(true, 1e99)], [5, 9, 9, 9])
})
