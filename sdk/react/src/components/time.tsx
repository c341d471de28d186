import type { ReactNode } from 'react'
import { useLabels } from './labels.js'

const styles = {
  clock: { timeStyle: 'short' },
  day: { dateStyle: 'full' },
  date: { month: 'short', day: 'numeric' },
} satisfies Record<string, Intl.DateTimeFormatOptions>

type Style = keyof typeof styles

/** The formats of the locale that was used last. Creating one is slow. */
let cache: { locale?: string; formats: Partial<Record<Style, Intl.DateTimeFormat>> } = { formats: {} }

export const sameDay = (a: Date, b: Date): boolean => a.toDateString() === b.toDateString()

export function Time({ of, as }: { of: Date; as: Style }): ReactNode {
  const { locale } = useLabels()
  if (cache.locale !== locale) cache = { locale, formats: {} }
  cache.formats[as] ??= new Intl.DateTimeFormat(locale, styles[as])
  return <time dateTime={of.toISOString()}>{cache.formats[as].format(of)}</time>
}
