import { LinkifyIt, REBuilder } from 'linkify-it'

/** The most addresses that are examined in one text. */
const maxLinks = 500

class Patterns extends REBuilder {
  /** Browsers accept underscores in host names. One at the very end closes an emphasis. */
  override get_domain(): RegExp {
    const letter = this.get_pseudo_letter().source
    return new RegExp(`(?:(?!-)(?:[_-]|${letter}){0,62}(?:${letter}|_(?=\\.\\w)))`)
  }

  /** Wikis have dashes, dots and apostrophes inside their titles. */
  override get_path_extra(): RegExp {
    return /[–·・’](?=[\w\u00c0-\u1fff\u3040-\u9fff])|/
  }
}

const detector = new LinkifyIt({ urlAuth: true, rebuilder: new Patterns() })

/** The library alone wants a space or punctuation before an address, which Chinese does not have. */
const beginning = /(?<![a-z\d])https?:\/\/|(?<![\w./\\@-])(www\.)(?=[^\s.]{1,63}\.\S)/gi
/** A Latin host name after which the sentence continues without a space. */
const hostInSentence =
  /^\w+:\/\/[\w.-]{1,253}\.[a-z\d]{1,24}(:\d{1,5})?(?=[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}])/u
const spaceOrMarkup = /[\s`]|\*\*/

export interface FoundLink {
  start: number
  end: number
  href: string
}

/** Returns a text without any of `characters` at its end. */
export function trimEnd(text: string, characters: string): string {
  let end = text.length
  while (end > 0 && characters.includes(text.charAt(end - 1))) end--
  return text.slice(0, end)
}

/** Finds the addresses that begin with `http://`, `https://` or `www.`. Bare domains are not links, because `main.py` is one. */
export function findLinks(text: string): FoundLink[] {
  const links: FoundLink[] = []
  for (const { 1: www, index: start } of [...text.matchAll(beginning)].slice(0, maxLinks)) {
    if (start < (links.at(-1)?.end ?? 0)) continue
    const scheme = www ? 'https://' : ''
    const rest = scheme + text.slice(start)
    const [candidate = ''] = hostInSentence.exec(rest) ?? rest.split(spaceOrMarkup, 1)
    const href = trimEnd(detector.matchAtStart(candidate)?.raw ?? '', '.,;:!?')
    if (href) links.push({ start, end: start + href.length - scheme.length, href })
  }
  return links
}
