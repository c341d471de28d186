import { printable } from './text.js'

export const uuidPattern = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i

/** Whether an ID has a UUID in it, and so means nothing to people. */
export const isOpaque = (id: string): boolean => uuidPattern.test(id)

/** Returns what stands for a user or a room without a name: the ID, or a short tag for an opaque one. */
export const shortId = (id: string): string => (isOpaque(id) ? `#${id.slice(-4)}` : printable(id))

/** Returns what tells a user from a namesake. */
export const handleOf = (user: string): string => (isOpaque(user) ? '' : '@') + shortId(user)

export const hasNamesake = (users: readonly { name: string }[], name: string): boolean => users.filter((u) => u.name === name).length > 1

/** A letter of a script in which text follows a name without a space. */
export const unspaced = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}ー\p{sc=Hangul}\p{sc=Thai}]/u

/** Letters that Unicode does not decompose. */
const plainLetters: Record<string, string> = { ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ħ: 'h', ı: 'i', ς: 'σ' }

/** Removes case, width, accents and Arabic vowel marks. */
export const fold = (text: string): string =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[\u0300-\u036f]|[\u064b-\u065f]/g, '')
    .replace(/[ßæœøłđħıς]/g, (letter) => plainLetters[letter] ?? letter)

/** Whether each word of a query begins another word of a name. In scripts without spaces, it may be anywhere. */
export function matchesName(name: string, query: string): boolean {
  const text = fold(name)
  const taken = new Set<number>()
  const longestFirst = (fold(query).match(/\S+/g) ?? []).sort((a, b) => b.length - a.length)
  return longestFirst.every((word) => {
    let at = text.indexOf(word)
    while (taken.has(at) || (at > 0 && joins(text.slice(at - 1, at + 1)))) at = text.indexOf(word, at + 1)
    return at >= 0 && taken.add(at)
  })
}

/** Whether two characters belong to one word. */
export const joins = (pair: string): boolean => /^[\p{L}\p{M}\p{N}]{2}$/u.test(pair) && !unspaced.test(pair)
