import type { RoomEvent } from '@starling-im/client'
import { rareWords } from './on-demand.js'

function describeSetting(key: string, value: string): string {
  if (key === 'topic') return value ? `set the topic: ${value}` : 'cleared the topic'
  if (key === 'history_visibility') return `${value === 'joined' ? 'hid the history from' : 'opened the history to'} new members`
  if (key === 'archived_for_all') return `${value ? 'archived' : 'reopened'} this room for everyone`
  // An app's own setting has a name and a value that are meant for its code.
  return rareWords.state.describeRule?.(key, value) ?? 'changed a setting'
}

/** Describes a ban, a mute, a change of role, a setting or a join of several users in English. */
export function describeChange(event: RoomEvent, user: string, subject: string): string | undefined {
  const { kind, undo, role = 'member', key = '', content, until, time, users } = event
  if (users) return `${user} and ${users.length - 1} more joined`
  if (kind === 'ban') return `${user} ${undo ? 'unbanned' : 'banned'} ${subject}`
  if (kind === 'appoint') return `${user} made ${subject} ${/^[ao]/.test(role) ? 'an' : 'a'} ${role}`
  if (kind === 'set') return `${user} ${describeSetting(key, content)}`
  if (kind !== 'mute') return undefined
  if (!until || until <= time) return `${user} unmuted ${subject}`
  const span = rareWords.state.spanInWords?.(time, until, 'en')
  return `${user} muted ${subject}${span ? ` for ${span}` : ''}`
}
