import type { CallRecord } from '@starling-im/client/incoming-calls'
import type { ReactNode } from 'react'
import { Icon } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import type { GroupCallRecord } from '../core/group-call.js'
import { JoinButton } from './provider.js'

export const formatDuration = (seconds: number): string =>
  `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, '0')}`

/** A call in the conversation. */
export function CallSummary({ call: { state, video, duration_s }, own }: { call: CallRecord; own: boolean }): ReactNode {
  const labels = useLabels()
  const missed = state === 'missed' && (own ? labels.callUnanswered : labels.callMissed)
  const detail = missed || (state === 'declined' ? labels.callDeclined : duration_s && formatDuration(duration_s))
  return (
    <span className="starling-call-summary" data-missed={!!missed && !own}>
      <Icon name={video ? 'camera' : 'call'} />
      {[video ? labels.videoCall : labels.voiceCall, detail].filter(Boolean).join(' · ')}
    </span>
  )
}

/** Describes a group call, with its duration once it has ended. */
export const groupCallText = ({ duration_s }: GroupCallRecord, label: string): string =>
  duration_s ? `${label} · ${formatDuration(duration_s)}` : label

/** A group call in the conversation. */
export function GroupCallSummary({ call, room }: { call: GroupCallRecord; room: string }): ReactNode {
  return (
    <span className="starling-call-summary">
      <Icon name="call" />
      {groupCallText(call, useLabels().groupCall)}
      {call.state === 'active' && <JoinButton room={room} variant="quiet" />}
    </span>
  )
}
