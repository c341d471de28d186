import { signal } from '@preact/signals'
import { type FileInfo, type Outgoing, type Room, StarlingError } from '@starling-im/client'
import type { Attachment, Upload } from './chat'
import { say, sizeOf } from './words'

/** A file on its way to a room, by whose name it is found again when the user comes back there. */
interface Sending extends Upload {
  room: string
}

/** All files on their way: they go on while the user looks at another room. */
export const sending = signal<Sending[]>([])

/** Uploads a file, and then says so in the room. */
export async function sendFile(room: Room, file: File, thread?: number): Promise<Outgoing | undefined> {
  const stop = new AbortController()
  const id = crypto.getRandomValues(new Uint32Array(2)).join()
  const change = (to: Partial<Upload>) => (sending.value = sending.peek().map((u) => (u.id === id ? { ...u, ...to } : u)))
  const end = () => {
    stop.abort()
    sending.value = sending.peek().filter((u) => u.id !== id)
  }
  sending.value = [...sending.peek(), { id, room: room.name, name: file.name, size: file.size, sent: 0, end }]
  try {
    const is = await room.upload(file, { progress: (sent) => change({ sent }), signal: stop.signal })
    end()
    return room.send(JSON.stringify(is), { type: 'file', ...(thread && { thread }) })
  } catch (e) {
    if (!stop.signal.aborted) change({ problem: problemOf(e, file) })
    return undefined
  }
}

/** The file of a message, which anybody may have written. */
export function attachmentOf(type: string, text: string): Attachment | undefined {
  if (type !== 'file') return undefined
  try {
    const { file_id: id, name, size, mime, w, h } = JSON.parse(text) as Partial<FileInfo>
    if (typeof id !== 'string' || typeof name !== 'string' || typeof size !== 'number') return undefined
    return { id, name, size, mime: String(mime), ...(Number(w) > 0 && Number(h) > 0 && { w: Number(w), h: Number(h) }) }
  } catch {
    return undefined
  }
}

function problemOf(e: unknown, file: File): string {
  if (!(e instanceof StarlingError)) return say('The file cannot be read')
  if (e.code === 'too_large') return `${say('The file is too large')}: ${sizeOf(file.size)}, ${say('at most')} ${sizeOf(e.limit)}`
  if (e.code === 'too_many') return say('The file storage quota is full')
  if (e.code === 'forbidden' || e.code === 'not_found') return say('You do not have permission to send files here')
  return e.message
}
