let last = 0

/** Makes a UUIDv7: random, and sortable by the time in milliseconds; those of one process rise. */
export function newId(): string {
  last = Math.max(last + 1, Date.now())
  // React Native has no crypto. An ID must be unique among one user's messages, but it is no secret.
  const bytes = globalThis.crypto?.getRandomValues?.(new Uint8Array(16)) ?? Uint8Array.from({ length: 16 }, () => Math.random() * 256)
  new DataView(bytes.buffer).setUint16(0, Math.floor(last / 2 ** 32))
  new DataView(bytes.buffer).setUint32(2, last >>> 0)
  bytes[6] = 0x70 | (bytes[6]! & 0x0f)
  bytes[8] = 0x80 | (bytes[8]! & 0x3f)
  const hex = Array.from(bytes, (b) => b.toString(16).padStart(2, '0')).join('')
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`
}
