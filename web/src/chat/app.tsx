import { type Options, StarlingError } from '@starling-im/client'
import {
  Chat,
  type Components,
  IconButton,
  Settings,
  Sidebar,
  StarlingProvider,
  chineseLabels,
  useClient,
  useConnection,
  useConversations,
  useProfile,
} from '@starling-im/react'
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react'
import { language } from '../language'
import { nextTheme, theme } from '../theme'
import { type Account, cacheOptions, draftStorage, stayChanges, staying, visit } from './account'
import { Badge } from './badge'
import { DeviceSettings, settingsOpen } from './device'
import { OtherDevices } from './devices'
import { useNotifications } from './notifications'
import { say } from './words'

const components: Components = {
  Sidebar: (props) => (
    <Sidebar {...props} tools={<IconButton icon="theme" label={`${say('Theme')}: ${say(theme.value)}`} onClick={nextTheme} />}>
      <Badge />
    </Sidebar>
  ),
  Settings: () => (
    <Settings>
      <DeviceSettings />
      <OtherDevices />
    </Settings>
  ),
}

const labels = language === 'zh' ? chineseLabels : { locale: navigator.language.match(/^en-[A-Z]{2}/)?.[0] ?? 'en' }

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
  const [room, setRoom] = useRoomInAddress()
  const [rooms, setRooms] = useState(() => visit({ app, user }, ''))
  const onVisited = useMemo(() => (room: string) => setRooms(visit({ app, user }, room)), [app, user])
  return (
    <StarlingProvider key={key} {...options} app={app} user={user} cache={cacheOptions(stay)}>
      <Chat
        room={room}
        onRoomChange={setRoom}
        rooms={rooms}
        components={components}
        labels={labels}
        draftStorage={draftStorage(stay)}
        headingLevel={1}
        backButton
      />
      <Effects room={room} onRoomChange={setRoom} onVisited={onVisited} onRefused={onRefused} />
    </StarlingProvider>
  )
}

/** Keeps the open room in the address, so that links and the back button work. */
function useRoomInAddress(): [string, (room: string) => void] {
  const read = () => new URLSearchParams(location.search).get('room') ?? ''
  const [room, setRoom] = useState(read)
  useEffect(() => {
    const update = () => setRoom(read())
    addEventListener('popstate', update)
    update()
    return () => removeEventListener('popstate', update)
  }, [])
  const open = useMemo(
    () => (room: string) => {
      const { fromList, starlingViews = 0 } = history.state ?? {}
      if (!room && fromList) {
        // A new entry for the list would make Back open the room again.
        history.replaceState({ starlingViews }, '') // a second tap must not go further back
        return history.go(-1 - starlingViews)
      }
      if (room !== read()) history.pushState({ fromList: !read() }, '', room ? `?room=${encodeURIComponent(room)}` : location.pathname)
      setRoom(room)
    },
    [],
  )
  return [room, open]
}

interface EffectsProps extends Pick<Props, 'onRefused'> {
  room: string
  onRoomChange(room: string): void
  onVisited(room: string): void
}

/** Matches the IDs of direct conversations, and UUIDs. */
const unreadableId = /^dm\/|[\da-f]{8}(-[\da-f]{4}){3}/i

/** Keeps the page's title, the visited rooms and the notifications current. */
function Effects({ room, onRoomChange, onVisited, onRefused }: EffectsProps): ReactNode {
  const { conversations, unread, loading } = useConversations()
  const { state, error } = useConnection()
  const conversation = conversations.find((c) => c.room === room)
  const other = useProfile(conversation?.otherUser ?? '')
  const title = conversation?.title || other.name || (unreadableId.test(room) ? '' : room) || 'Starling'
  useEffect(() => {
    document.title = unread ? `(${unread}) ${title}` : title
    return () => void (document.title = 'Starling')
  }, [unread, title])
  const unlisted = !loading && !conversation?.role && !room.startsWith('dm/') ? room : ''
  useEffect(() => onVisited(unlisted), [unlisted, onVisited])
  useEffect(() => {
    if (state === 'closed' && error instanceof StarlingError && ['unauthenticated', 'forbidden'].includes(error.code)) onRefused(error)
  }, [state, error, onRefused])
  useNotifications(useClient(), onRoomChange)
  return null
}
