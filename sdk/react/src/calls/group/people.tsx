import type { GroupCallParticipant } from '@starling-im/client/group-calls'
import type { ReactNode } from 'react'
import { Avatar } from '../../components/avatar.js'
import { Icon } from '../../components/icon.js'
import { useLabels } from '../../components/labels.js'
import { handleOf } from '../../core/names.js'
import { useConversations } from '../../hooks/conversations.js'
import { useProfile } from '../../hooks/profiles.js'
import { JoinButton, useGroupCallIn } from '../provider.js'
import { featured, isWatchedRow, useRoster } from './roster.js'
import { useGroupLabels } from './texts.js'

/** The most names above a room's messages, and in its row of the list. */
const [maxInBanner, maxInRow] = [4, 2]

function Person({ of: { user, speaking, muted, screen }, icons }: { of: GroupCallParticipant; icons?: boolean }): ReactNode {
  const words = useGroupLabels()
  const states = [speaking && words.speaking, muted && words.muted, screen && words.sharing].filter(Boolean)
  return (
    <span className="starling-participant" data-speaking={speaking} data-muted={muted} title={handleOf(user)}>
      <Avatar user={user} />
      <bdi>{useProfile(user).name}</bdi>
      {icons && muted && <Icon name="microphoneOff" />}
      {icons && screen && <Icon name="screen" />}
      {states.length > 0 && <span className="starling-hidden">({states.join(', ')})</span>}
    </span>
  )
}

interface PeopleProps {
  participants: readonly GroupCallParticipant[]
  max: number
}

/** Lists at most `max` participants. Who speaks is not announced, because a screen reader would talk over the call. */
export function People({ participants, max }: PeopleProps): ReactNode {
  const words = useGroupLabels()
  if (participants.length === 0) return null
  return (
    <ul className="starling-participants" aria-label={words.participants}>
      {featured(participants, max).map((participant) => (
        <li key={participant.id}>
          <Person of={participant} icons />
        </li>
      ))}
    </ul>
  )
}

export interface OpenCallProps {
  room: string
  seq: number
}

/** A room's open call, above its messages. A participant has the panel instead, which would cover it. */
export function OpenCallBanner({ room, seq }: OpenCallProps): ReactNode {
  const [labels, words] = [useLabels(), useGroupLabels()]
  const { participants, ended } = useRoster(room, seq)
  if (useGroupCallIn(room) || ended) return null
  return (
    <section className="starling starling-banner starling-call-banner" aria-label={labels.groupCall}>
      <span className="starling-call-summary" role="status">
        <Icon name="call" />
        {participants.length > 0 ? words.inCall(participants.length) : labels.groupCall}
      </span>
      <People participants={participants} max={maxInBanner} />
      <JoinButton room={room} />
    </section>
  )
}

/** A room's open call, in its row of the conversation list. `children` is shown instead once the call has ended. */
export function OpenCallPreview({ room, seq, children }: OpenCallProps & { children?: ReactNode }): ReactNode {
  const labels = useLabels()
  const { participants, ended } = useRoster(room, seq, isWatchedRow(useConversations().conversations, room))
  if (ended) return children
  return (
    <span className="starling-participants">
      <Icon name="call" />
      <span className={participants.length > 0 ? 'starling-hidden' : undefined}>{labels.groupCall}</span>
      {featured(participants, maxInRow).map((participant) => (
        <Person key={participant.id} of={participant} />
      ))}
      {participants.length > maxInRow && <span dir="ltr">+{participants.length - maxInRow}</span>}
    </span>
  )
}
