import { language } from '../../language'
import { apps } from './apps'
import { automation } from './automation'
import { cluster } from './cluster'
import { common } from './common'
import { moderation } from './moderation'
import { users } from './users'

const chinese = { ...common, ...cluster, ...apps, ...automation, ...users, ...moderation }

/** An English text that has a translation. Any other text is a type error. */
export type Text = keyof typeof chinese

/** Returns a text in the page's language, with {0}, {1} and so on replaced by the values. */
export const t = (text: Text, ...values: (string | number | undefined)[]): string =>
  (language === 'zh' ? chinese[text] : text).replace(/\{(\d)\}/g, (_, i) => String(values[i] ?? ''))
