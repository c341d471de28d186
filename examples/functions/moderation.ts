// Checks each message before it is sent: rejects links to other sites, and masks some words.
import type { BeforeSend } from './starling-functions'

const maxLength = 4000 // also keeps the check within its budget of computation
const allowedHosts = ['example.com']
const maskedWords = /\b(?:darn|heck)\b/gi

// The match includes a user name or port, so "https://example.com@other.test" is not allowed.
const links = /https?:\/\/([^\s/\\?#]+)/gi

export const beforeSend: BeforeSend = ({ content }) => {
  if (content.length > maxLength) return { action: 'reject', reason: 'This message is too long.' }
  for (const [, authority] of content.matchAll(links)) {
    const host = authority.toLowerCase().replace(/[.,!)]{1,3}$/, '')
    if (!allowedHosts.some((allowed) => host === allowed || host.endsWith('.' + allowed))) {
      return { action: 'reject', reason: 'Links to other sites are not allowed here.' }
    }
  }
  const masked = content.replace(maskedWords, (word) => '*'.repeat(word.length))
  return masked === content ? { action: 'allow' } : { action: 'rewrite', content: masked }
}
