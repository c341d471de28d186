import type { ReactNode } from 'react'
import { otherUser } from '../core/inbox.js'
import { useConversations } from '../hooks/conversations.js'
import { usePresence } from '../hooks/presence.js'
import { useClient, useConnection, useSession } from '../hooks/provider.js'
import { checkRoom } from '../hooks/shared.js'
import { Picture, useRoomLook } from './avatar.js'
import { useLabels } from './labels.js'
import { Problem, useAction } from './problem.js'

export interface RoomHeaderProps {
  room: string
  /** The level of the title in your page's outline. Default: 2. */
  headingLevel?: 1 | 2 | 3 | 4 | 5 | 6
  /** Your own controls. */
  children?: ReactNode
  className?: string
}

/** A room's title, the other user's presence or the state of the connection, and a button to accept an invitation. */
export function RoomHeader({ room, headingLevel = 2, children, className = '' }: RoomHeaderProps): ReactNode {
  checkRoom(room)
  const labels = useLabels()
  const { client, identity } = useSession()
  const { state, error } = useConnection()
  const conversation = useConversations().conversations.find((c) => c.room === room)
  const other = client && otherUser(client.user, room)
  const presence = usePresence(other ? [other] : []).get(other ?? '')
  const look = useRoomLook(room, conversation?.title, other)
  const Heading = `h${headingLevel}` as const
  const seen = presence === 'online' || presence === 'away' ? labels[presence] : '' // bots report no presence, but are not offline
  const status = { connected: seen, connecting: labels.connecting, closed: labels.disconnected }[state]
  return (
    <header className={`starling starling-header ${className}`}>
      {client && <Picture {...look} online={presence === 'online'} />}
      <div>
        {client && <Heading dir="auto">{look.name}</Heading>}
        <p role="status">{state !== 'connected' && error ? `${status} (${error.message})` : status}</p>
      </div>
      {conversation?.role === 'invited' && <Invitation key={identity + room} room={room} />}
      {children}
    </header>
  )
}

function Invitation({ room }: { room: string }): ReactNode {
  const client = useClient()
  const [run, error] = useAction()
  return (
    <>
      <Problem error={error} />
      <button type="button" className="starling-button" onClick={() => run(() => client?.room(room).join().committed)}>
        {useLabels().acceptInvitation}
      </button>
    </>
  )
}
