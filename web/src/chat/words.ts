import { speaker } from '../language'

/** Translates the texts that the page adds to the kit. English is the key. */
export const say = speaker({
  'Connecting…': '连接中…',
  reconnecting: '正在重新连接',
  disconnected: '已断开',
  'Sign in': '登录',
  'Sign out': '退出登录',
  'Sign-in link': '登录链接',
  'You are signed out': '已退出登录',
  'Your sign-in has expired or is not valid': '登录已过期或无效',
  'Open a new sign-in link, or paste it here. The person or service that invited you can give you one.':
    '请打开新的登录链接，或将它粘贴到这里。邀请你的人或服务可以提供链接。',
  'Your drafts, unsent messages and saved conversations will be removed from this device.': '草稿、未发送的消息和已保存的会话将从此设备移除。',
  'Your account is suspended': '你的账号已被停用',
  'You cannot read or send messages until a moderator restores it.': '在管理员恢复之前，你无法查看或发送消息。',
  Retry: '重试',
  Theme: '配色',
  system: '跟随系统',
  light: '浅色',
  dark: '深色',
  'This device': '此设备',
  'Stay signed in': '保持登录',
  'New tabs and the installed app open your chats, also offline. Leave it off on a shared computer.':
    '新标签页和已安装的应用可直接打开会话，离线时也可以。请勿在公用电脑上开启。',
  'Notify me on this device': '在此设备上通知我',
  'You stay signed in on this browser while notifications are on.': '通知开启期间，你会在此浏览器中保持登录。',
  'Notifications are blocked in the settings of your browser.': '浏览器设置已阻止通知。',
})
