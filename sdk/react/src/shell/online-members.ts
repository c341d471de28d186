import type { Member } from '../core/rights.js'
import { usePresence } from '../hooks/presence.js'
import { useClient } from '../hooks/provider.js'

/** Presence is shown for this many members, which leaves room in the client's watch list. */
const maxMemberPresence = 100

/** Returns those of the members who are online. */
export function useOnlineMembers(members: readonly Member[]): Set<string> {
  const me = useClient()?.user
  const users = members.map(({ user }) => user)
  const presence = usePresence(users.slice(0, maxMemberPresence).sort())
  return new Set(users.filter((user) => user === me || presence.get(user) === 'online'))
}
