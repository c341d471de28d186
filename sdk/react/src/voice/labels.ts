import type { defaultLabels } from '../labels/en.js'
import { type VoiceLabels, voiceLabels } from '../labels/voice-en.js'
import { chineseVoiceLabels } from '../labels/voice-zh.js'

/** Returns the texts for the locale, with the application's replacements. */
export const voiceLabelsOf = ({ locale, voiceMessages }: typeof defaultLabels): VoiceLabels => ({
  ...(locale?.startsWith('zh') ? chineseVoiceLabels : voiceLabels),
  ...voiceMessages,
})
