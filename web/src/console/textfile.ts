import { bytes } from './format'
import { t } from './words'

/** Reads a text file in UTF-8, or in UTF-16 with a byte order mark as Windows writes it. */
export async function readText(file: File, maxBytes: number): Promise<string> {
  if (file.size > maxBytes) throw new Error(t('{0} is larger than {1}.', file.name, bytes(maxBytes)))
  const data = new Uint8Array(await file.arrayBuffer())
  const encoding = data[0] === 0xff && data[1] === 0xfe ? 'utf-16le' : data[0] === 0xfe && data[1] === 0xff ? 'utf-16be' : 'utf-8'
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(data)
  } catch {
    throw new Error(t('{0} is not a text file. Save it as UTF-8.', file.name))
  }
}
