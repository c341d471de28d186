import { signal } from '@preact/signals'
import { type FileInfo, type Room, StarlingError } from '@starling-im/client'
import type { Upload } from './chat'
import { say, sizeOf } from './words'

/** A room rejects a message with more files. */
const maxAttachments = 10

interface DraftFile extends Upload {
  room: string
  thread: number | undefined
  info?: FileInfo
}

/** The files of all drafts. Uploads continue while the user looks at another room. */
const draftFiles = signal<DraftFile[]>([])

export const uploadsOf = (room: string, thread?: number) => draftFiles.value.filter((u) => u.room === room && u.thread === thread)

/** Adds a file to a draft, and uploads it. A failure is shown in the draft. */
export async function attachFile(room: Room, file: File, thread?: number): Promise<void> {
  const stop = new AbortController()
  const id = crypto.getRandomValues(new Uint32Array(2)).join()
  const change = (to: Partial<DraftFile>) => void (draftFiles.value = draftFiles.peek().map((u) => (u.id === id ? { ...u, ...to } : u)))
  const end = () => {
    stop.abort()
    draftFiles.value = draftFiles.peek().filter((u) => u.id !== id)
  }
  const full = uploadsOf(room.name, thread).filter((u) => !u.problem).length >= maxAttachments
  draftFiles.value = [...draftFiles.peek(), { id, room: room.name, thread, name: file.name, size: file.size, sent: 0, done: false, end }]
  if (full) return change({ problem: say('A message can have at most {} files', maxAttachments) })
  try {
    change({ info: await room.upload(file, { progress: (sent) => change({ sent }), signal: stop.signal }), done: true })
  } catch (e) {
    if (!stop.signal.aborted) change({ problem: problemOf(e, file) })
  }
}

/** Removes the uploaded files from a draft, and returns them. */
export function takeUploaded(room: string, thread?: number): FileInfo[] {
  const uploaded = uploadsOf(room, thread).filter((u) => u.info)
  for (const u of uploaded) u.end()
  return uploaded.map((u) => u.info!)
}

function problemOf(e: unknown, file: File): string {
  if (!(e instanceof StarlingError)) return say('The file cannot be read')
  if (e.code === 'too_large') return `${say('The file is too large')}: ${sizeOf(file.size)}, ${say('at most')} ${sizeOf(e.limit)}`
  if (e.code === 'too_many') return say('The file storage quota is full')
  if (e.code === 'forbidden' || e.code === 'not_found') return say('You do not have permission to send files here')
  return e.message
}
