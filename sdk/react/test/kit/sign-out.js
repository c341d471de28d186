import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createGroup, messageOf, open } from './harness.js'

test('signing out removes the messages and drafts of another tab', async (t) => {
  const { room, asAlice } = await createGroup(t)
  await room.send('a secret').committed
  const page = await open(t, { ...asAlice, app: 'shop', cache: { cluster: 'test' } })
  const [other] = await Promise.all([page.waitForEvent('popup'), page.evaluate(() => void window.open(location.href))])
  await messageOf(other, 'a secret').waitFor()
  await other.locator('textarea').fill('half a thought')
  const hasDraft = () => other.evaluate(() => JSON.stringify(sessionStorage).includes('half a thought'))
  assert.ok(await hasDraft())
  await page.evaluate(() => window.cache.clear())
  await other.getByRole('alert').getByText('You are signed out').waitFor()
  assert.deepEqual([await other.locator('article, textarea').count(), await hasDraft()], [0, false])
})
