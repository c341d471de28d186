import type { RoomEvent } from '@starling-im/client'
import { rareWords } from './on-demand.js'

type Words = Record<string, string | undefined>

const roles: Words = { member: '成员', moderator: '协管员', admin: '管理员', owner: '所有者' }

/** Who has at least a role. */
const holders: Words = {
  outsider: '所有人',
  invited: '成员和受邀者',
  member: '所有成员',
  moderator: '仅协管员和管理员',
  admin: '仅管理员',
  owner: '仅所有者',
}

/** What a setting `needs.ACTION` restricts. */
const actions: Words = {
  message: '发送消息',
  read: '查看消息',
  everyone: '提及所有人',
  recall: '撤回他人的消息',
  react: '回应消息',
  pin: '置顶消息',
  join: '加入房间',
  invite: '邀请他人',
  kick: '移除成员',
  ban: '封禁成员',
  mute: '禁言成员',
  appoint: '更改角色',
  set: '更改设置',
}

const spanOf = (seconds: number): string => rareWords.state.durationInWords?.(seconds, 'zh') ?? `${seconds} 秒钟`

function describeSetting(key: string, value: string): string {
  const count = Number(value)
  const action = Object.entries(actions).find(([name]) => key === `needs.${name}`)?.[1]
  if (action) return holders[value] ? `已设置为${holders[value]}可以${action}` : `将“谁可以${action}”恢复为默认`
  const described: Words = {
    title: value ? `将房间改名为 ${value}` : '清除了房间名称',
    topic: value ? `设置了主题：${value}` : '清除了主题',
    picture: '更改了房间图片',
    slow_s: count ? `开启了慢速模式：每 ${spanOf(count)}可发一条消息` : '关闭了慢速模式',
    keep_s: count ? `将消息设为 ${spanOf(count)}后删除` : `${value ? '取消' : '重置'}了消息的保留期限`,
    keep_messages: count ? `将房间设为只保留最近 ${count} 条消息` : `${value ? '取消' : '重置'}了消息的保留条数限制`,
    hold: value ? '开启了法律保留：消息无法删除' : '解除了法律保留',
    receipts: `${value ? '关闭' : '开启'}了已读回执`,
    default_notify: value ? `将默认通知设为${value === 'all' ? '所有消息' : '仅提及'}` : '重置了默认通知',
    history_visibility: `对新成员${value === 'joined' ? '隐藏' : '开放'}了历史消息`,
    archived_for_all: `为所有人${value ? '归档' : '重新开放'}了此房间`,
  }
  return (Object.hasOwn(described, key) && described[key]) || '更改了一项设置'
}

/** Describes a ban, a mute, a change of role, a setting or a join of several users in Simplified Chinese. */
export function describeChangeInChinese(event: RoomEvent, user: string, subject: string): string | undefined {
  const { kind, undo, role = '', key = '', content, until, time, users } = event
  if (users) return `${user} 等 ${users.length} 人加入了`
  if (kind === 'ban') return `${user} ${undo ? '解封了' : '封禁了'} ${subject}`
  if (kind === 'appoint') return `${user} 将 ${subject} 设为${roles[role] ?? roles.member}`
  if (kind === 'set') return `${user} ${describeSetting(key, content)}`
  if (kind !== 'mute') return undefined
  if (!until || until <= time) return `${user} 解除了 ${subject} 的禁言`
  const span = rareWords.state.spanInWords?.(time, until, 'zh')
  return span ? `${user} 将 ${subject} 禁言 ${span}` : `${user} 禁言了 ${subject}`
}
