import { signal } from '@preact/signals'
import { language } from './language'
import { localStore } from './storage'

export interface Emoji {
  text: string
  name: string
  /** Search terms in lower case, each after a space. */
  keywords: string
  group: number
  /** The variants for the five skin tones, if it has any. */
  skins: string[]
}

/** A row of emoji-LANGUAGE.json, which bundle/emoji.go writes. */
type Row = [text: string, name: string, keywords: string, group: number, version: number, ...skins: string[]]

export const categories = [
  { group: 0, sign: '😀', name: 'Smileys' },
  { group: 1, sign: '👋', name: 'People' },
  { group: 3, sign: '🐻', name: 'Animals and nature' },
  { group: 4, sign: '🍎', name: 'Food and drink' },
  { group: 5, sign: '🚗', name: 'Travel and places' },
  { group: 6, sign: '⚽', name: 'Activities' },
  { group: 7, sign: '💡', name: 'Objects' },
  { group: 8, sign: '🔣', name: 'Symbols' },
  { group: 9, sign: '🏁', name: 'Flags' },
]

const maxRecent = 24
const maxResults = 160

/** The emoji that the user chose last in this browser, newest first. */
export const recent = signal((localStore.getItem('emoji') ?? '').split(' ').filter(Boolean))

export function remember(text: string) {
  recent.value = [text, ...recent.peek().filter((other) => other !== text)].slice(0, maxRecent)
  localStore.setItem('emoji', recent.peek().join(' '))
}

/** 0 for the default, or 1 to 5 from light to dark. */
export const skinTone = signal(Number(localStore.getItem('skin tone')) || 0)

export function setSkinTone(tone: number) {
  skinTone.value = tone
  localStore.setItem('skin tone', String(tone))
}

export const withTone = (emoji: Emoji, tone: number) => emoji.skins[tone - 1] ?? emoji.text

let loading: Promise<Emoji[]> | undefined

/** Loads the emoji that this device can draw. Only the first successful call makes a request. */
export function loadEmoji(): Promise<Emoji[]> {
  return (loading ??= fetchEmoji().catch((e: unknown) => {
    loading = undefined
    throw e
  }))
}

async function fetchEmoji(): Promise<Emoji[]> {
  const response = await fetch(`emoji-${language}.json`)
  if (!response.ok) throw new Error(`HTTP ${response.status}`)
  const rows = (await response.json()) as Row[]
  const newest = newestDrawn(rows)
  return rows
    .filter((row) => row[4] <= newest)
    .map(([text, name, keywords, group, , ...skins]) => ({ text, name, keywords: ` ${name} ${keywords}`.toLowerCase(), group, skins }))
}

/** Returns the newest Unicode emoji version that the device's font has, or Infinity if that cannot be measured. */
function newestDrawn(rows: Row[]): number {
  const canvas = document.createElement('canvas').getContext('2d', { willReadFrequently: true })
  if (!canvas) return Infinity
  canvas.font = `24px 'Apple Color Emoji', 'Segoe UI Emoji', 'Noto Color Emoji', sans-serif`
  canvas.textBaseline = 'top'
  const width = canvas.measureText('😀').width
  const drawn = (text: string) => {
    canvas.clearRect(0, 0, 32, 32)
    canvas.fillText(text, 0, 0)
    // A missing emoji is a black box, and an unknown sequence is drawn as several emoji.
    return canvas.measureText(text).width < 1.5 * width && canvas.getImageData(0, 0, 32, 32).data.some((value, i) => i % 4 < 3 && value > 32)
  }
  const versions = [...new Set(rows.map((row) => row[4]))].sort((a, b) => b - a)
  return versions.find((version) => drawn(rows.find((row) => row[4] === version)![0])) ?? Infinity
}

/** Returns the emoji that match every word: exact names first, then whole keywords. Chinese may match inside a word. */
export function searchEmoji(all: Emoji[], query: string): Emoji[] {
  const words = query.toLowerCase().replaceAll(':', ' ').split(/\s+/).filter(Boolean)
  const rank = (e: Emoji) => (e.name.toLowerCase() === words.join(' ') ? 0 : words.every((word) => `${e.keywords} `.includes(` ${word} `)) ? 1 : 2)
  return all
    .filter((e) => e.text === query.trim() || words.every((word) => e.keywords.includes(/\p{sc=Han}/u.test(word) ? word : ` ${word}`)))
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, maxResults)
}

/** Returns the recently used emoji, each in the skin tone in which it was used. */
export function recentEmoji(all: Emoji[]): Emoji[] {
  return recent.value.flatMap((text) => {
    const emoji = all.find((e) => e.text === text || e.skins.includes(text))
    return emoji ? [{ ...emoji, text, skins: [] }] : []
  })
}
