import { language, speaker } from './language'

/** What the page says, in each language that it speaks. English is also the key. */
const chinese: Record<string, string> = {
  'Search or start a conversation': '搜索或发起会话',
  'New room': '新建房间',
  'No conversations yet': '还没有会话',
  'Choose a conversation': '选择一个会话',
  'Room name': '房间名称',
  'Members, one per line. Leave empty to allow everyone.': '成员，每行一个；留空则对所有人开放',
  Create: '创建',
  Cancel: '取消',
  Save: '保存',
  Send: '发送',
  'Write a message': '输入消息',
  Reply: '回复',
  'Reply in thread': '在话题中回复',
  Thread: '话题',
  React: '回应',
  Edit: '编辑',
  Delete: '撤回',
  'Message deleted': '消息已撤回',
  edited: '已编辑',
  sending: '发送中',
  'Saved on the node, waiting for delivery': '已由节点保存，尚未进入房间',
  sent: '已发送',
  read: '已读',
  'not sent': '未发送',
  'Try again': '重试',
  'New messages': '新消息',
  'Jump to latest': '回到最新',
  'Show earlier messages': '加载更早的消息',
  Members: '成员',
  '{} invited you': '{} 邀请了你',
  'invited by {}': '{} 邀请了你',
  Somebody: '有人',
  Join: '加入',
  Decline: '拒绝',
  'Send a direct message to {}': '给 {} 发消息，只有你们两人可见',
  'Open public room {}': '打开房间 {}，所有人都能看到',
  Invite: '邀请',
  'Invite a user': '邀请成员',
  Rename: '重命名',
  'Remove {}': '移除 {}',
  'Leave room': '离开房间',
  'You are no longer in this room': '你已不在这个房间',
  invited: '已受邀',
  moderator: '协管员',
  admin: '管理员',
  owner: '所有者',
  online: '在线',
  Close: '关闭',
  Back: '返回',
  Today: '今天',
  Yesterday: '昨天',
  connecting: '连接中',
  reconnecting: '正在重新连接',
  'signed out': '已退出登录',
  'You are signed out': '已退出登录',
  'You are offline. Your messages will be sent when the connection is restored.': '暂时无法连接任何节点。你写的消息会在恢复后发送。',
  'is typing': '正在输入',
  'are typing': '正在输入',
  replies: '条回复',
  reply: '条回复',
  'To sign in, open a link printed by edge-node dev or edge-node apps chat-link.': '请打开 edge-node dev 或 edge-node apps chat-link 打印的链接登录。',
  'No results': '没有找到',
  'Send files': '发送文件',
  'Drop files to send them': '松开即可发送文件',
  'The file cannot be read': '无法读取该文件',
  'The file is too large': '文件太大',
  'at most': '上限',
  'The file storage quota is full': '文件空间已满',
  'You do not have permission to send files here': '你不能在此发送文件',
  'The file is temporarily unavailable': '暂时无法获取该文件',
  File: '文件',
  More: '更多',
  'Pin to top': '置顶',
  Unpin: '取消置顶',
  Mute: '免打扰',
  Unmute: '取消免打扰',
  Archive: '归档',
  Unarchive: '取消归档',
  'Back to all conversations': '返回全部会话',
  Copy: '复制',
  Copied: '已复制',
  'Not copied': '复制失败',
  Stop: '停止',
  Regenerate: '重新生成',
  'Waiting for text': '等待内容',
  Reasoning: '思考过程',
  Sources: '来源',
  Stopped: '已停止',
  Failed: '生成失败',
  'Cut off: too long': '内容过长，已截断',
  Approve: '允许',
  Deny: '拒绝',
  'Tool {}': '工具 {}',
  'needs approval': '等待批准',
  running: '运行中',
  done: '已完成',
  failed: '失败',
  denied: '已拒绝',
  'outcome unknown': '结果未知',
  Theme: '配色',
  system: '跟随系统',
  light: '浅色',
  dark: '深色',
}

export const say = speaker(chinese)

const clock = new Intl.DateTimeFormat(language, { hour: '2-digit', minute: '2-digit' })
const date = new Intl.DateTimeFormat(language, { weekday: 'long', day: 'numeric', month: 'long' })
const far = new Intl.DateTimeFormat(language, { year: 'numeric', month: 'short', day: 'numeric' })

export const timeOf = (at: number) => clock.format(at)

export function dayOf(at: number): string {
  const days = Math.round((new Date().setHours(0, 0, 0, 0) - new Date(at).setHours(0, 0, 0, 0)) / 86_400_000)
  if (days === 0) return say('Today')
  if (days === 1) return say('Yesterday')
  return (days < 180 ? date : far).format(at)
}

export function sizeOf(bytes: number): string {
  const i = bytes < 1000 ? 0 : Math.min(3, Math.floor(Math.log10(bytes) / 3))
  const unit = (['byte', 'kilobyte', 'megabyte', 'gigabyte'] as const)[i]!
  return new Intl.NumberFormat(language, { style: 'unit', unit, unitDisplay: i ? 'short' : 'long', maximumFractionDigits: i ? 1 : 0 }).format(bytes / 1000 ** i)
}

/** A time as a list has it: that of today, else the day. */
export const whenOf = (at: number) => (dayOf(at) === say('Today') ? timeOf(at) : dayOf(at))
