import { type Options, StarlingError } from '@starling-im/client'
import {
  Chat,
  type ChatLocation,
  type Components,
  IconButton,
  LabelsProvider,
  onDemand,
  Sidebar,
  StarlingProvider,
  useClient,
  useConnection,
  useConversations,
  usePermissions,
  useProfile,
  useRoomName,
} from '@starling-im/react'
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react'
import { nextTheme, theme } from '../theme'
import { type Account, cacheOptions, draftStorage, saveName, stayChanges, staying, visit } from './account'
import { messageLink, useAddress } from './address'
import { AdminButton } from './admin-button'
import { Badge } from './badge'
import { storedFlag } from './flag'
import { InviteButton } from './invite-buttons'
import { followSession } from './nodes'
import { NotificationOffer } from './notification-offer'
import { useNotifications } from './notifications'
import { RecoveryReminder } from './recovery-reminder'
import { settingsOpen } from './settings-state'
import { useUnread } from './unread'
import { labels, say } from './words'

/** Whether the app is a team's. It is stored, so that the sidebar has its form before a node answers. Each app has its own path. */
const [isTeam, setIsTeam] = storedFlag(`team ${location.pathname}`)

const components: Components = {
  Sidebar: (props) => (
    <Sidebar {...props} tools={<IconButton icon="theme" label={`${say('Theme')}: ${say(theme.value)}`} onClick={nextTheme} />}>
      <InviteButton />
      <AdminButton />
      <RecoveryReminder />
      <NotificationOffer />
      <Badge />
    </Sidebar>
  ),
  Settings: onDemand(() => import('./settings').then((module) => module.PageSettings)),
}

interface Props {
  account: Account
  options: Options
  /** The token has expired or was revoked. */
  onRefused(error: Error): void
}

export function App({ account: { app, user }, options, onRefused }: Props): ReactNode {
  // Another cache needs another client, which would close the dialog in which the user has just made the choice.
  const applied = useRef({ stay: false, key: 0 })
  if (!settingsOpen.value) applied.current = { stay: staying.value, key: stayChanges }
  const { stay, key } = applied.current
  const [at, open] = useAddress()
  const [rooms, setRooms] = useState(() => visit({ app, user }, ''))
  const onVisited = useMemo(() => (room: string) => setRooms(visit({ app, user }, room)), [app, user])
  return (
    <StarlingProvider key={key} {...options} app={app} user={user} cache={cacheOptions(stay)}>
      <Chat
        room={at.room}
        location={at.seq ? at : undefined}
        onRoomChange={(room) => open({ room })}
        messageLink={messageLink}
        rooms={rooms}
        components={components}
        labels={labels}
        draftStorage={draftStorage(stay)}
        headingLevel={1}
        sections={isTeam.value}
        backButton
      />
      <LabelsProvider labels={labels}>
        <Effects room={at.room} onOpen={open} onVisited={onVisited} onRefused={onRefused} />
      </LabelsProvider>
    </StarlingProvider>
  )
}

interface EffectsProps extends Pick<Props, 'onRefused'> {
  room: string
  onOpen(to: ChatLocation): void
  onVisited(room: string): void
}

/** Keeps the page's title, the visited rooms and the notifications current. */
function Effects({ room, onOpen, onVisited, onRefused }: EffectsProps): ReactNode {
  const { conversations, loading } = useConversations()
  const unread = useUnread()
  const { state, error } = useConnection()
  const conversation = conversations.find((c) => c.room === room)
  const client = useClient()
  useEffect(() => client && followSession(client), [client])
  const { team, feature_level: answered } = usePermissions()
  useEffect(() => void (answered && setIsTeam(!!team)), [answered, team])
  const ownName = useProfile(client?.user ?? '').profile?.name
  useEffect(() => void (ownName && saveName(ownName)), [ownName])
  const title = useRoomName(room) || 'Starling'
  useEffect(() => {
    document.title = unread ? `(${unread}) ${title}` : title
    return () => void (document.title = 'Starling')
  }, [unread, title])
  const unlisted = !loading && !conversation?.role && !room.startsWith('dm/') ? room : ''
  useEffect(() => onVisited(unlisted), [unlisted, onVisited])
  useEffect(() => {
    if (state === 'closed' && error instanceof StarlingError && ['unauthenticated', 'forbidden'].includes(error.code)) onRefused(error)
  }, [state, error, onRefused])
  useNotifications(room, onOpen)
  return null
}
