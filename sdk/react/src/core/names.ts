import { printable } from './text.js'

export const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i

/** Bounds the work on a text that only may be an ID. */
const maxCheckedLength = 300

/** The forms of ID that programs generate. */
const generatedIds = [
  uuidPattern,
  /^(slack|mattermost|webhook):|^dm\/\d+\/|^[\w-]+\|[\w|-]{8,}$/, // with a prefix, as in auth0|5f7c8ec7
  /^[UW](?=.*\d)[A-Z\d]{8,10}$/, // Slack's users
  /\d{15}|(?=[a-z\d]{16})(?:[a-z]*\d+[a-z]+\d)/i, // a long run of digits, or of mixed letters and digits
  /^(?=.*\d)(?=(?:.*?[a-z\d][A-Z]){3})[\w-]{20,}$/, // base64
  /^(?=.*\d[a-z]+\d)[a-z\d]{5,7}(-[a-z\d]{5,7}){3}$/, // the groups of NewConversation
]

/** Whether an ID was generated, and so means nothing to people. */
export const isOpaque = (id: string): boolean => generatedIds.some((form) => form.test(id.slice(0, maxCheckedLength)))

/** Whether a user stands for an incoming webhook. */
export const isIntegration = (user: string): boolean => user.startsWith('webhook:')

/** The English text for a user with a generated ID and no known name. */
export const unknownUser = 'Unknown user'

/** Returns the ID, or a short tag for an opaque one. */
export const shortId = (id: string): string => (isOpaque(id) ? `#${id.replace(/\W/g, '').slice(-4)}` : printable(id))

/** Returns what tells a user from a namesake. */
export const handleOf = (user: string): string => (isOpaque(user) ? '' : '@') + shortId(user)

export const hasNamesake = (users: readonly { name: string }[], name: string): boolean => users.filter((u) => u.name === name).length > 1

/** A letter of a script in which text follows a name without a space. */
export const unspaced = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}ー\p{sc=Hangul}\p{sc=Thai}]/u

/** Letters that Unicode does not decompose. */
const plainLetters: Record<string, string> = { ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ħ: 'h', ı: 'i', ς: 'σ' }

const apostrophes = /['’‘ʼ´`]/g

/** Removes case, width, accents, the kind of apostrophe and Arabic vowel marks. */
export const fold = (text: string): string =>
  text
    .replace(apostrophes, "'")
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[\u0300-\u036f]|[\u064b-\u065f]/g, '')
    .replace(/[ßæœøłđħıς]/g, (letter) => plainLetters[letter] ?? letter)

const spaceInUnspaced = new RegExp(`(?<=${unspaced.source}) (?=${unspaced.source})`, 'gu')
const wordsOf = (text: string): string[] => fold(text).match(/[^\s\p{P}]+/gu) ?? []

/** Whether each word of a query begins another word of a name, whatever the punctuation. In scripts without spaces, it may be anywhere. */
export function matchesName(name: string, query: string): boolean {
  return ['', ' '].some((apostrophe) => {
    const [words = [], wanted = []] = [name, query].map((text) => wordsOf(text.replace(apostrophes, apostrophe)))
    if (wanted.length === 0) return name.includes(query.trim())
    return [words, [...words].reverse()].some((order) => hasWords(order.join(' ').replace(spaceInUnspaced, ''), wanted))
  })
}

function hasWords(text: string, words: string[]): boolean {
  const taken = new Set<number>()
  const longestFirst = words.sort((a, b) => b.length - a.length)
  return longestFirst.every((word) => {
    let at = text.indexOf(word)
    while (taken.has(at) || (at > 0 && joins(text.slice(at - 1, at + 1)))) at = text.indexOf(word, at + 1)
    return at >= 0 && taken.add(at)
  })
}

/** Like `matchesName`, but the query may also be any part of the title. */
export const matchesTitle = (title: string, query: string): boolean => fold(title).includes(fold(query)) || matchesName(title, query)

/** Returns a title in the form that can follow a `#`. */
export const channelName = (title: string): string =>
  (
    title
      .normalize()
      .toLowerCase()
      .replace(apostrophes, '')
      .match(/[\p{L}\p{M}\p{N}_]+/gu) ?? []
  ).join('-')

/** Whether a channel has a name. Its ID counts only while it has no title. */
export const hasName = ({ room, title }: { room: string; title?: string }, name: string): boolean =>
  channelName(title || room) === channelName(name)

/** Whether two characters belong to one word. */
export const joins = (pair: string): boolean => /^[\p{L}\p{M}\p{N}]{2}$/u.test(pair) && !unspaced.test(pair)
