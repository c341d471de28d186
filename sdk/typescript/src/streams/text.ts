import { decodeUtf8 as decode, encodeUtf8 as encode } from '../utf8.js'

/** @internal Returns the longest prefix of whole characters that has at most `limit` bytes. */
export function truncate(bytes: Uint8Array, limit: number): Uint8Array {
  let end = Math.max(0, Math.min(limit, bytes.length))
  while (end > 0 && end < bytes.length && (bytes[end]! & 0xc0) === 0x80) end--
  return bytes.subarray(0, end)
}

/** @internal Growing text, addressed by UTF-8 offsets. */
export class TextBuffer {
  /** The length in bytes. */
  length = 0
  #bytes = new Uint8Array(0)
  /** The first half of a surrogate pair, until the second half arrives. */
  #half = ''
  #full = false

  constructor(private readonly limit: number) {}

  /** Adds what fits, and returns whether that was everything. */
  add(text: string): boolean {
    if (this.#full) return false
    text = this.#half + text
    this.#half = /[\ud800-\udbff]$/.test(text) ? text.slice(-1) : ''
    const all = encode(this.#half ? text.slice(0, -1) : text)
    const part = truncate(all, this.limit - this.length)
    if (this.length + part.length > this.#bytes.length) {
      const larger = new Uint8Array(Math.min(this.limit, 2 * (this.length + part.length)))
      larger.set(this.#bytes)
      this.#bytes = larger
    }
    this.#bytes.set(part, this.length)
    this.length += part.length
    this.#full = part.length < all.length
    return !this.#full
  }

  /** Returns the text from a byte offset on. */
  from(offset: number): string {
    return decode(this.#bytes.subarray(offset, this.length))
  }
}
