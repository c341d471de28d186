// location.go and video.go in internal/picture do the same as this file, and explain the method. They share their test files.
import { bytesOf } from './bytes.js'
import { StarlingError } from './starling.js'

/** The largest photo, or metadata of a video, that is held in memory. */
const maxPhotoBytes = 256 << 20
/** The most boxes of a video whose headers are read. */
const maxBoxes = 4096
/** These limit the search in one block of Exif data. */
const maxDirectories = 64
const maxEntries = 1024
const maxValueBytes = 1024
/** The size of each TIFF type. */
const valueBytes = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8]
const gpsTag = 0x8825
const lastGpsTag = 0x1f

const pngSignature = '\x89PNG\r\n\x1a\n'
const tiffSignatures = ['II*\0', 'MM\0*']
const container = /^(RIFF.{4}|.{4}ftyp)(WEBP|he[iv][cxms]|m[is]f[12]|avi[fs])/s
const xmpCoordinate = /^(itude(?:\s*=\s*["']|(?:\s+(?:xmlns|rdf):[^<>]*)?>)\s*)[-+\d][-+\d.,/ NSEWe]*/
const videoCoordinates = /^[-+][\d.]+[-+][-+\d.]+/
/** A PNG text chunk that can have a position in another encoding. */
const opaqueText = /^((tEX|zTX|iTX)t(Raw profile type (exif|APP1|xmp)|exif:GPS)|zTXtXML:com\.adobe\.xmp|iTXtXML:com\.adobe\.xmp\0[^\0])/

/**
 * Returns a photo or video without its GPS position, for `room.upload`. The pixels, the orientation, the size and a
 * `File`'s name stay the same. It handles JPEG, PNG, WebP, HEIC, AVIF, TIFF and DNG of up to 256 MiB, and rejects a
 * larger photo with `too_large`. MP4, QuickTime and 3GP can have any size. Any other content is returned unchanged.
 */
export async function stripLocation(content: Blob): Promise<Blob> {
  const begin = textAt(await bytesOf(content.slice(0, 12)), 0)
  const isPhoto = container.test(begin) || ['\xff\xd8\xff', pngSignature, ...tiffSignatures].some((signature) => begin.startsWith(signature))
  if (!isPhoto && !/^.{4}(ftyp|moov|mdat|wide).{4}/s.test(begin)) return content
  const parts = await (isPhoto ? photoParts(content) : videoParts(content))
  if (parts[0] === content) return content
  const { name, type, lastModified } = content as File
  return name === undefined ? new Blob(parts, { type }) : new File(parts, name, { type, lastModified })
}

const tooLarge = (what: string, limit: number) =>
  new StarlingError('too_large', `cannot remove the location from ${what}: the limit is ${limit}`, { limit })

async function photoParts(content: Blob): Promise<BlobPart[]> {
  if (content.size > maxPhotoBytes) throw tooLarge(`a photo of ${content.size} bytes`, maxPhotoBytes)
  const photo = await bytesOf(content) as Uint8Array<ArrayBuffer>
  if (textAt(photo, 0, 8) === pngSignature) stripPng(photo)
  else stripMetadata(photo)
  return [photo]
}

/** Reads only the metadata. The other parts are slices of the file. */
async function videoParts(video: Blob): Promise<BlobPart[]> {
  const parts: BlobPart[] = []
  let taken = 0
  for (let at = 0, boxes = 0, held = 0; at + 8 <= video.size; boxes++) {
    if (boxes === maxBoxes) throw tooLarge('a video with so many boxes', maxBoxes)
    const head = new Uint8Array(16)
    head.set(await bytesOf(video.slice(at, at + 16)))
    const view = viewOf(head)
    const kind = textAt(head, 4, 4)
    const header = view.getUint32(0) === 1 ? 16 : 8
    let length = header === 8 ? view.getUint32(0) : view.getUint32(8) * 2 ** 32 + view.getUint32(12)
    if (length < header || length > video.size - at) length = video.size - at
    if (kind === 'moof') break
    if (/udta|meta|uuid|free/.test(kind)) {
      held += length
      if (held > maxPhotoBytes) throw tooLarge(`a video with ${held} bytes of metadata`, maxPhotoBytes)
      const data = await bytesOf(video.slice(at, at + length)) as Uint8Array<ArrayBuffer>
      const before = data.slice()
      stripMetadata(data)
      if (differs(data, before)) {
        parts.push(video.slice(taken, at), data)
        taken = at + length
      }
    }
    at += /moov|trak/.test(kind) ? header : length
  }
  return taken ? [...parts, video.slice(taken)] : [video]
}

const differs = (a: Uint8Array, b: Uint8Array) => a.some((byte, i) => byte !== b[i])
const textAt = (data: Uint8Array, at: number, length = 256) => String.fromCharCode(...data.subarray(at, at + length))
const codesOf = (text: string) => Array.from(text, (c) => c.charCodeAt(0))
const viewOf = (data: Uint8Array) => new DataView(data.buffer, data.byteOffset, data.length)

function* occurrences(data: Uint8Array, text: string): Generator<number> {
  const codes = codesOf(text)
  const first = text.charCodeAt(0)
  for (let at = data.indexOf(first); at >= 0; at = data.indexOf(first, at + 1)) {
    if (codes.every((code, i) => data[at + i] === code)) yield at
  }
}

function crc32(data: Uint8Array): number {
  let crc = -1
  for (const byte of data) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (0xedb88320 & -(crc & 1))
  }
  return ~crc
}

function stripPng(file: Uint8Array): void {
  const view = viewOf(file)
  let at = pngSignature.length
  while (at + 12 <= file.length && at + 12 + view.getUint32(at) <= file.length) {
    const end = at + 8 + view.getUint32(at)
    const chunk = file.subarray(at + 4, end)
    at = end + 4
    if (textAt(chunk, 0, 4) === 'IDAT') continue
    const before = chunk.slice()
    if (opaqueText.test(textAt(chunk, 0))) chunk.fill(0).set(codesOf('voId')) // a private type that readers skip
    stripMetadata(chunk)
    if (differs(chunk, before)) view.setInt32(end, crc32(chunk))
  }
  stripMetadata(file.subarray(at))
}

function stripMetadata(data: Uint8Array): void {
  for (const signature of tiffSignatures) {
    for (const at of occurrences(data, signature)) {
      const inSegment = at >= 10 && textAt(data, at - 10, 2) === '\xff\xe1'
      stripExif(data.subarray(at, inSegment ? at - 8 + viewOf(data).getUint16(at - 8) : data.length))
    }
  }
  for (const at of occurrences(data, 'itude')) {
    const [all = '', markup = ''] = xmpCoordinate.exec(textAt(data, at)) ?? []
    data.fill(0x20, at + markup.length, at + all.length)
  }
  for (const at of occurrences(data, '\xa9xyz')) {
    const position = videoCoordinates.exec(textAt(data, at + 8))
    if (position) data.fill(0, at + 8, at + 8 + position[0].length).set(codesOf('free'), at)
  }
  for (const at of occurrences(data, 'data\0\0\0\x01')) {
    const [position = ''] = videoCoordinates.exec(textAt(data, at + 12)) ?? []
    if (position.includes('.')) data.fill(0, at + 12, at + 12 + position.length)
  }
  for (const at of occurrences(data, 'loci\0\0\0\0')) {
    const end = at < 4 ? 0 : at - 4 + viewOf(data).getUint32(at - 4)
    if (end >= at + 8 && end <= data.length) data.fill(0, at, end).set(codesOf('free'), at)
  }
}

function stripExif(tiff: Uint8Array): void {
  const view = viewOf(tiff)
  const littleEndian = tiff[0] === 0x49
  const short = (at: number) => (at + 2 > tiff.length ? 0 : view.getUint16(at, littleEndian))
  const long = (at: number) => (at + 4 > tiff.length ? 0 : view.getUint32(at, littleEndian))
  const entriesOf = (at: number) =>
    Array.from({ length: at < 8 || short(at) > maxEntries ? 0 : short(at) }, (_, i) => at + 2 + 12 * i).filter((entry) => entry + 12 <= tiff.length)
  const emptyGps = (at: number) => {
    for (const entry of entriesOf(at)) {
      const unit = valueBytes[short(entry + 2)]
      if (short(entry) > lastGpsTag || !unit) continue // a stale pointer may lead to other data
      const size = unit * long(entry + 4)
      const offset = long(entry + 8)
      if (size > 4 && size <= maxValueBytes && offset >= 8) tiff.fill(0, offset, offset + size)
      tiff.fill(0, entry, entry + 12).fill(0, at, at + 2)
    }
  }
  for (let i = 0, at = long(4); i < maxDirectories; i++) {
    const entries = entriesOf(at)
    if (entries.length === 0) return
    for (const entry of entries) if (short(entry) === gpsTag && long(entry + 4) === 1) emptyGps(long(entry + 8))
    at = long(at + 2 + 12 * entries.length)
  }
}
