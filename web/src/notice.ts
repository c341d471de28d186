import type { RoomEvent } from '@starling-im/client'
import { language } from './language'

const english: Partial<Record<string, (e: RoomEvent) => string>> = {
  create: (e) => `${e.user} created the room`,
  join: (e) => `${e.user} joined`,
  leave: (e) => `${e.user} left`,
  invite: (e) => `${e.user} invited ${e.subject}`,
  kick: (e) => `${e.user} removed ${e.subject}`,
  ban: (e) => `${e.user} ${e.undo ? 'unbanned' : 'banned'} ${e.subject}`,
  mute: (e) => `${e.user} muted ${e.subject}`,
  appoint: (e) => `${e.user} made ${e.subject} ${e.role}`,
  set: (e) => (e.content ? `${e.user} set ${e.key} to ${e.content}` : `${e.user} cleared ${e.key}`),
}

const chinese: typeof english = {
  create: (e) => `${e.user} 创建了房间`,
  join: (e) => `${e.user} 加入了`,
  leave: (e) => `${e.user} 离开了`,
  invite: (e) => `${e.user} 邀请了 ${e.subject}`,
  kick: (e) => `${e.user} 移除了 ${e.subject}`,
  ban: (e) => `${e.user} ${e.undo ? '解除了封禁' : '封禁了'} ${e.subject}`,
  mute: (e) => `${e.user} 禁言了 ${e.subject}`,
  appoint: (e) => `${e.user} 将 ${e.subject} 设为 ${e.role}`,
  set: (e) => `${e.user} 将 ${e.key} 设为 ${e.content || '空'}`,
}

/** What happened in a room, in words; undefined for messages. */
export function noticeOf(e: RoomEvent, nameOf: (id: string) => string): string | undefined {
  const describe = e.kind && (language === 'zh' ? chinese : english)[e.kind]
  return describe?.({ ...e, user: nameOf(e.user), subject: e.subject && nameOf(e.subject) })
}
