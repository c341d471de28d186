import type { RoomEvent } from '@starling-im/client'

const groupCallType = 'starling.group_call'

/** The stored state of a group call. */
export interface GroupCallRecord {
  state: 'active' | 'ended'
  duration_s?: number
}

/** Returns the group call that a message records. Only nodes can write a message with this key. */
export const groupCallOf = ({ type, key, metadata }: RoomEvent): GroupCallRecord | undefined =>
  type === groupCallType && key === 'group_call' ? (metadata as GroupCallRecord | undefined) : undefined

/** Translates the preview of a group call, whose English text ends with the duration once the call is over. */
export const translatedPreview = (type: string | undefined, preview: string, label: string): string =>
  preview && type === groupCallType ? [label, ...(preview.match(/\d[\d:]+$/) ?? [])].join(' · ') : preview
