import assert from 'node:assert/strict'
import { test } from 'node:test'
import { getPreferences, setPreferences } from '@starling-im/client/push'
import { createRoom } from '../cluster.js'
import { createGroup, largeGroup, messageOf, names, open, person, until, write } from './harness.js'

test('a group grows past 100 members without a notice, and its owner sets the default level', async (t) => {
  const bob = await person(t, names.bob)
  const room = await createRoom(bob, 'members')
  for (let i = 0; i < 100; i++) {
    const member = await person(t, `Member ${i}`)
    await member.room(room.name).join().committed
    member.close()
  }
  const level = async () => (await room.info()).settings.find(({ name }) => name === 'default_notify').value
  await room.send('hello').committed
  assert.deepEqual([await level(), (await room.readers()).length], ['all', 101])
  const page = await open(t, { user: bob.user, room: room.name, settings: true })
  await messageOf(page, 'hello').waitFor()
  assert.equal(await page.getByText('default_notify').count(), 0)
  await page.getByRole('radio', { name: 'Mentions', exact: true }).press('Space')
  await until(async () => (await level()) === 'mentions')
})

test('a member of a large group sees names and sends', async (t) => {
  const { room, last } = await largeGroup()
  const page = await open(t, { user: last, room })
  await page.getByRole('heading', { name: 'All Hands' }).waitFor()
  await page.getByRole('log').getByText('王小明').first().waitFor()
  await write(page, 'hello, all')
  await messageOf(page, 'hello, all').getByTitle('Sent').waitFor()
})

test('a change of the quiet hours does not send the level', async (t) => {
  const { alice, asAlice } = await createGroup(t)
  const page = await open(t, { ...asAlice, settings: true })
  await page.getByRole('radio', { name: 'All messages', checked: true }).waitFor()
  await setPreferences(alice, { level: 'none' })
  await page.getByRole('checkbox').press('Space')
  await until(async () => (await getPreferences(alice)).quiet_hours)
  assert.equal((await getPreferences(alice)).level, 'none')
})
