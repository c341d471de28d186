import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { generateCertificationKey } from '@starling-im/client/server'
import { checkAccessibility } from '../browser.js'
import {
  button,
  createGroup,
  fra,
  home,
  lockOf,
  messageOf,
  newDevice,
  newUsers,
  picture,
  say,
  startFirstNode,
  unreadable,
} from './harness.js'

test('members see and control who can read', async (t) => {
  const [alice, bob] = await newUsers(t, ['alice', 'bob'])
  const room = await createGroup([alice, bob])
  await say(alice, 'the first message', bob)
  const noticeOf = (kind, { device }) => alice.locator(`[data-device-change=${kind}][title="${device}"]`)

  await t.test('a new device is announced, and reads nothing from before it or after its revocation', async (t) => {
    const phone = await newDevice(t, bob.user, { room, chinese: true })
    await unreadable(phone).getByText('此设备加入之前').waitFor()
    await noticeOf('added', phone).getByText(bob.user).waitFor()
    await say(alice, 'for both devices', bob, phone)
    await lockOf(alice).click()
    await alice.getByText(phone.device).waitFor()
    assert.deepEqual((await alice.locator('dialog code').allTextContents()).sort(), [alice.device, bob.device, phone.device].sort())
    await checkAccessibility(alice, 'encrypted-readers')
    await alice.keyboard.press('Escape')

    await bob.getByTitle('Profile and settings').click()
    await button(bob, 'Revoke').scrollIntoViewIfNeeded()
    await picture(bob, 'encrypted-devices')
    await button(bob, 'Revoke').click()
    await button(bob.getByRole('dialog', { name: 'Revoke this device?' }), 'Revoke').click()
    await bob.getByText('The device was revoked').waitFor()
    await say(alice, 'not for the phone', bob)
    await noticeOf('removed', phone).waitFor()
    await unreadable(phone).nth(1).waitFor()
    await phone.getByText('此设备已被撤销').waitFor()
    await picture(phone, 'encrypted-revoked')
  })

  await t.test('a device without the backend’s certificate is detected, and the room can be repaired', async (t) => {
    const intruder = await newDevice(t, bob.user, { bare: true, keys: await generateCertificationKey() })
    await intruder.evaluate((room) => client.encryption.reset(room), room)
    await intruder.close()
    await alice.getByText('failed verification').waitFor()
    await lockOf(alice, 'broken').waitFor()
    await picture(alice, 'encrypted-broken')
    await button(alice, 'Repair encryption').click()
    await alice.locator('dialog [type=submit]').click()
    await alice.locator('dialog').waitFor({ state: 'detached' })
    await say(alice, 'repaired', bob)
    await bob.locator('.starling-row', { hasText: 'not for the phone' }).getByText('set up new encryption keys').waitFor()
  })

  await t.test('a member who is back after a restore needs approval', async () => {
    const archive = join(home, 'restore-backup')
    await fra.cli('backup', 'create', '--to', archive)
    await bob.close()
    await alice.evaluate((user) => client.room(room).kick(user).committed, bob.user)
    await say(alice, 'after the removal')
    await alice.close()
    const node = await startFirstNode('restored', '--regions', 'fra', '--no-app')
    await node.cli('backup', 'restore', '--from', archive, '--homes', 'fra', '--live')
    const returned = await bob.newTab({ node, room })
    await say(returned, 'I am back')
    const owner = await alice.newTab({ node, room })
    await messageOf(owner, 'the first message').waitFor()
    await button(owner, 'Remove from the group').waitFor()
    await picture(owner, 'encrypted-approval')
    await assert.rejects(
      owner.evaluate(() => client.room(room).send('too early').committed),
      /approv/,
    )
    await button(owner, 'Allow to read').click()
    await lockOf(owner).waitFor()
    await say(owner, 'welcome back', returned)
  })
})
