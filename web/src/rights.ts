import type { Role, RoomInfo } from '@starling-im/client'
import type { Rights } from './chat'

/** From the lowest on. */
const roles: Role[] = ['banned', 'outsider', 'invited', 'member', 'moderator', 'admin', 'owner']
const rank = (role: Role | undefined) => (role ? roles.indexOf(role) : -1)

/** What one has to be for something, unless the settings of the room say otherwise. */
const needed = { invite: 'member', kick: 'moderator', set: 'admin' } as const

/** What somebody with a role may do with a room. Only some kinds of rooms have members to look after. */
export function rightsOf(info: RoomInfo | undefined, role: Role | undefined): Rights {
  const own = info && ['group', 'members', 'channel'].includes(info.access) ? rank(role) : -1
  const may = (deed: keyof typeof needed) => {
    const set = info?.settings?.find((s) => s.name === `needs.${deed}`)?.value as Role | undefined
    return own >= rank(set ?? needed[deed])
  }
  const moderator = info?.settings?.find((s) => s.name === 'needs.recall')?.value as Role | undefined
  const pinner = info?.settings?.find((s) => s.name === 'needs.pin')?.value as Role | undefined
  return {
    pin: info?.access === 'direct' || rank(role ?? 'outsider') >= rank(pinner ?? 'moderator'),
    moderate: rank(role) >= rank(moderator ?? 'moderator'),
    leave: own >= rank('member'),
    invite: may('invite'),
    rename: may('set'),
    remove: (person) => may('kick') && (role === 'owner' || rank(person.role) < own),
  }
}
