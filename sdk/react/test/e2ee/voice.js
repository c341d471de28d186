import assert from 'node:assert/strict'
import { test } from 'node:test'
import { button, createGroup, loadedSources, newUsers, say } from './harness.js'

test('a voice message is encrypted, and is downloaded only when it is played', async (t) => {
  const [alice, bob] = await newUsers(t, ['alice', 'bob'])
  await createGroup([alice, bob])
  await say(alice, 'listen to this', bob)
  const hasPlayer = () => loadedSources(bob).some((source) => source.endsWith('voice/playback.js'))
  assert.equal(hasPlayer(), false)
  await button(alice, 'Record a voice message').click()
  await alice.getByRole('timer').filter({ hasNotText: '0:00 /' }).waitFor()
  const downloads = []
  bob.on('response', (response) => response.url().includes('/files/') && downloads.push(response))
  await button(alice, 'Send voice message').click()

  await bob.getByRole('group', { name: 'Voice message' }).waitFor()
  await bob.locator('.starling-preview').getByText('Voice message', { exact: true }).waitFor()
  assert.equal(hasPlayer(), true)
  assert.equal(downloads.length, 0)
  await bob.evaluate(() => {
    const { play } = Audio.prototype
    Audio.prototype.play = function () {
      window.audio = this
      return play.call(this)
    }
  })
  await button(bob, 'Play').click()
  await bob.waitForFunction('window.audio?.played.length && audio.played.end(0) > 0.5')
  assert.equal(downloads.length, 1)
  for (const content of [await downloads[0].body(), ...alice.sent]) {
    for (const secret of ['OpusHead', 'duration_ms', 'Voice message']) assert.ok(!content.includes(secret), secret)
  }
})
