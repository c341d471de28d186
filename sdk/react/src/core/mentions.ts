/** A mention in running text. */
export const mentionPattern = /@[\p{L}\p{N}._-]*[\p{L}\p{N}_-]/u

/** A room rejects a message with more mentions, or with a name of more bytes. */
export const maxMentions = 50
const maxNameBytes = 128

const codeOrMention = new RegExp(`\`[^\`]+\`|${mentionPattern.source}`, 'gu')

/**
 * Returns the users whom a text mentions outside code. An open room has no member list, so any `@name` at the start of a
 * word counts there: a bot can be asked before it has ever written.
 */
export function mentionsIn(text: string, known: Set<string>, isOpen: boolean): string[] {
  const names = new Set<string>()
  for (const { 0: match, index } of text.matchAll(codeOrMention)) {
    if (!match.startsWith('@')) continue
    const name = match.slice(1).normalize()
    const startsWord = !/[\w/]/.test(text[index - 1] ?? '')
    if (known.has(name) || (isOpen && startsWord && new TextEncoder().encode(name).length <= maxNameBytes)) names.add(name)
  }
  return [...names].slice(0, maxMentions)
}

const escaped = (text: string) => text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')

/** Returns the source of a pattern for `@` and one of the names, which need not be single words. */
export function mentionOf(names: Iterable<string>): string {
  const longestFirst = [...names].sort((a, b) => b.length - a.length).map(escaped)
  return longestFirst.length ? `@(?:${longestFirst.join('|')})(?![A-Za-z0-9_-])` : '(?!)'
}

/** Replaces each `@NAME` outside code whose name is in `names`. */
export function replaceMentions(text: string, names: Iterable<string>, replace: (name: string) => string): string {
  return text.replace(new RegExp(`\`[^\`]+\`|(?<![\\w/])${mentionOf(names)}`, 'gu'), (match) =>
    match[0] === '@' ? `@${replace(match.slice(1))}` : match,
  )
}

/** Replaces the IDs of mentioned users with their display names. */
export const namedMentions = (text: string, ids: string[], nameOf: (id: string) => string) =>
  ids.length ? replaceMentions(text, ids, nameOf) : text

/** Returns every word of a text that could be a mentioned ID. An inbox preview has no list of mentions. */
export const possibleMentions = (text: string) => mentionsIn(text, new Set(), true)
