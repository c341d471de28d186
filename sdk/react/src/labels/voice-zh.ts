import type { VoiceLabels } from './voice-en.js'

export const chineseVoiceLabels: VoiceLabels = {
  waitingForMicrophone: '正在等待麦克风…',
  recording: '正在录音',
  stop: '停止录音',
  discard: '丢弃录音',
  send: '发送语音消息',
  play: '播放',
  pause: '暂停',
  position: '播放位置',
  cannotPlay: '无法播放这条语音消息。',
  unsupported: '录音需要 HTTPS 和支持录音的浏览器。',
  empty: '没有录到任何内容。',
  interrupted: '麦克风已停止工作，已录制的部分已保留。',
  tooMany: '请先发送或丢弃其他会话中的录音。',
  kept: '录音已停止，并保留在原会话中，直到你发送或丢弃。',
  limitReached: (minutes) => `已达到 ${minutes} 分钟上限，录音已停止。`,
}
