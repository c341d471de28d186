import { call, callEach } from '../api'
import { joined } from '../format'
import type { Conversation } from '../schema'
import { confirm, confirmByName } from '../ui/dialog'
import { Notice } from '../ui/page'
import { t } from '../words'
import { roomName, taggedUser } from './names'

export interface User {
  app: string
  user: string
}

/** An erasure takes several calls. After this many, the dialog asks to continue. */
const maxEraseCalls = 10

const unfinished = () => new Error(t('This is not finished yet. Some nodes may be unreachable. Try again to continue.'))

export const disconnect = ({ app, user }: User) =>
  confirm(
    t('Disconnect {0}?', taggedUser(app, user)),
    'The user’s sessions, tokens and invitations end, and their devices are removed. They can return with a new token or invitation.',
    'Disconnect',
    async () => {
      if (!(await call('UserService/DisconnectUser', { user }, app)).done) throw unfinished()
    },
  )

export const canBan = (c: Conversation) => c.access !== 'ACCESS_DIRECT' && c.role !== 'ROLE_BANNED'

export const banFromAllRooms = (who: User) =>
  confirm(
    t('Ban {0} from all their rooms?', taggedUser(who.app, who.user)),
    'Each ban is lifted on its room’s page. Direct conversations and other rooms stay open: to lock the user out, suspend them.',
    'Ban',
    () => banAll(who),
  )

async function banAll({ app, user }: User) {
  // Read all pages first, because a ban changes the list.
  const rooms: Conversation[] = []
  let stale = false
  let pageToken: string | undefined
  do {
    const page = await call('UserService/ListConversations', { user, pageToken }, app)
    rooms.push(...(page.conversations?.filter(canBan) ?? []))
    stale ||= !!page.stale
    pageToken = page.nextPageToken
  } while (pageToken)
  const nameOf = (c: Conversation) => roomName(app, c.room, c.title ?? '')
  const failures = await callEach(rooms, ({ room }) => call('RoomService/BanMember', { room, user }, app))
  return (
    <>
      <p>{t('Banned from: {0}', joined(rooms.filter((c) => !failures.has(c)).map(nameOf)))}</p>
      {stale && <Notice>{t('Some rooms are missing, because their nodes are unreachable.')}</Notice>}
      {[...failures].map(([c, error]) => (
        <Notice key={c.room}>{t('The ban from {0} failed: {1}', nameOf(c), error.message)}</Notice>
      ))}
    </>
  )
}

export const erase = ({ app, user }: User) =>
  confirmByName(
    taggedUser(app, user),
    t('Erase {0}?', taggedUser(app, user)),
    'The user’s profile, messages, files and memberships are deleted permanently.',
    'Erase',
    async () => {
      for (let calls = 0; calls < maxEraseCalls; calls++) {
        const { done, continues, heldRooms = [], deletedRooms = [] } = await call('UserService/EraseUser', { user }, app)
        if (!done) continue
        const kept = [...heldRooms, ...deletedRooms]
        const except = kept.length > 0 && <Notice>{t('Erased, except in these rooms, which are under hold or await deletion: {0}', joined(kept))}</Notice>
        if (!continues) return except
        return (
          <>
            <Notice>{t('Some data remains, as at an offline site. The cluster erases it later.')}</Notice>
            {except}
          </>
        )
      }
      throw unfinished()
    },
  )
