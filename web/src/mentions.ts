import { mentionPattern } from './markdown'

/** A room rejects a message with more mentions, or with a name of more bytes. */
const maxMentions = 50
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
