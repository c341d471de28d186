import type { Labels } from '@starling-im/react'
import { language, speaker } from '../language'

/** The texts of the kit. */
export let labels: Partial<Labels> = { locale: navigator.language.match(/^en-[A-Z]{2}/)?.[0] ?? 'en' }

/** Translates the texts that the page adds to the kit. */
export let say = speaker({})

export const day = (ms: number): string => new Date(ms).toLocaleDateString(labels.locale, { dateStyle: 'medium' })

/** Loads the user's language. Call it before the first view. If it fails, the page is in English. */
export async function loadWords(): Promise<void> {
  const translation = language === 'zh' && (await import('./chinese').catch(console.warn))
  if (!translation) return
  labels = translation.labels
  say = speaker(translation.words)
  document.documentElement.lang = language
}
