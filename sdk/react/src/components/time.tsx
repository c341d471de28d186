import type { ReactNode } from 'react'
import { useToday } from '../hooks/clock.js'
import { useLabels } from './labels.js'

const styles = {
  clock: { timeStyle: 'short' },
  day: { dateStyle: 'full' },
  date: { month: 'short', day: 'numeric' },
  year: { dateStyle: 'medium' },
} satisfies Record<string, Intl.DateTimeFormatOptions>

type Style = keyof typeof styles

/** The formats of the locale that was used last. Creating one is slow. */
let cache: { locale?: string; formats: Partial<Record<Style, Intl.DateTimeFormat>> } = { formats: {} }

export const sameDay = (a: Date, b: Date): boolean => a.toDateString() === b.toDateString()

/** `recent` is the time of day for today, and otherwise the date. */
export function Time({ of, as }: { of: Date; as: Style | 'recent' }): ReactNode {
  const { locale, today, yesterday } = useLabels()
  const now = useToday(as === 'day' || as === 'recent')
  const style = as !== 'recent' ? as : sameDay(of, now) ? 'clock' : of.getFullYear() === now.getFullYear() ? 'date' : 'year'
  const dayBefore = new Date(now.getFullYear(), now.getMonth(), now.getDate() - 1)
  const word = as === 'day' && (sameDay(of, now) ? today : sameDay(of, dayBefore) && yesterday)
  if (cache.locale !== locale) cache = { locale, formats: {} }
  cache.formats[style] ??= new Intl.DateTimeFormat(locale, styles[style])
  return (
    <time dir="auto" dateTime={of.toISOString()}>
      {word || cache.formats[style].format(of)}
    </time>
  )
}
