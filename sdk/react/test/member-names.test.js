import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { StarlingError } from '@starling-im/client'
import { profilesOf } from '@starling-im/client/profiles'
import { useRoom } from '@starling-im/react/hooks'
import { useResolve } from '../dist/compose/resolve.js'
import { useKnownMembers, useSuggestions } from '../dist/compose/suggestions.js'
import { createRoom, startCluster } from './cluster.js'
import { renderHooks } from './render.js'

const cluster = await startCluster()
after(() => cluster.stop())

/** Types in a group whose page of members is changed by `change`, at a node that cannot search members. */
async function compose(t, change) {
  const client = await cluster.connect(t, 'alice')
  const { name: room } = await createRoom(client, 'group')
  const profiles = { alice: { name: 'Alice' }, u1: { name: 'Sam Lee' } }
  t.mock.method(profilesOf(client), 'peek', (user) => profiles[user])
  const refused = new Promise((resolve) => {
    t.mock.method(profilesOf(client), 'findMembers', async () => {
      setImmediate(resolve)
      throw new StarlingError('bad_request', 'too many arguments')
    })
  })
  const info = { ...(await client.room(room).info()), members: 2, people: people('alice', 'u1'), ...change }
  t.mock.method(client.room(room), 'info', async () => info)
  const view = renderHooks(t, cluster, { user: 'alice', provider: { client } }, () => {
    const members = useKnownMembers(room, '@Sam Lee')
    return { info: useRoom(room).info, offered: useSuggestions(members, 'Sam'), resolve: useResolve(room, members) }
  })
  const { resolve } = await view.until((v) => v.info)
  return { view, refused, text: resolve({ resolve: () => ({ text: '@Sam Lee', mentions: [] }) }).text }
}

const people = (...users) => users.map((user) => ({ user, role: 'member' }))

test('a typed name stays plain while a namesake may be missing', async (t) => {
  assert.equal((await compose(t, {})).text, '@u1')
  assert.equal((await compose(t, { members: 1200, more: true })).text, '@Sam Lee')
  assert.equal((await compose(t, { members: 3, people: people('alice', 'u1', 'loading') })).text, '@Sam Lee')
})

test('the first page of members is suggested if the node refuses to search', async (t) => {
  const { view, refused } = await compose(t, { members: 1200, more: true })
  await refused
  assert.deepEqual(
    view.current.offered.map(({ user }) => user),
    ['u1'],
  )
})
