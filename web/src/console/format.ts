import { language } from '../language'

/** A number of the API: 64-bit integers arrive as strings, and zero is omitted. */
export type Numeric = number | string | undefined

export const num = (n: Numeric) => Number(n ?? 0)

/** Stands for a value that is not set. */
export const none = '–'

const locale = navigator.language.startsWith(language) ? navigator.language : language
const digits = (n: number) => (Math.abs(n) >= 100 ? 0 : Math.abs(n) >= 1 ? 1 : 2)

export const number = (n: Numeric) => num(n).toLocaleString(locale, { maximumFractionDigits: digits(num(n)) })
export const compact = (n: Numeric) => num(n).toLocaleString(locale, { notation: 'compact', maximumSignificantDigits: 3 })
export const percent = (ratio: Numeric) => num(ratio).toLocaleString(locale, { style: 'percent', maximumFractionDigits: 1 })

export function bytes(n: Numeric): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, Math.abs(num(n)))) / 3))
  return `${number(num(n) / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`
}

const units = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
  ['second', 1],
] as const

/** A number of seconds, in the largest unit that fits. */
export function duration(seconds: Numeric): string {
  const [unit, size] = units.find(([, size]) => num(seconds) >= size) ?? units[3]
  return (num(seconds) / size).toLocaleString(locale, { style: 'unit', unit, unitDisplay: 'long', maximumFractionDigits: 1 })
}

type Time = string | number | undefined

export const dateTime = (at: Time, timeStyle: 'short' | 'medium' = 'short') =>
  at ? new Date(at).toLocaleString(locale, { dateStyle: 'medium', timeStyle, hourCycle: 'h23' }) : none
export const clock = (at: Time) => (at ? new Date(at).toLocaleTimeString(locale, { timeStyle: 'short', hourCycle: 'h23' }) : none)
export const month = (at: string) => new Date(at).toLocaleDateString(locale, { year: 'numeric', month: 'short', timeZone: 'UTC' })

export const joined = (items: (string | number)[] | undefined, empty = none) => items?.join(', ') || empty

export const sum = (values: Numeric[]) => values.reduce<number>((total, n) => total + num(n), 0)
