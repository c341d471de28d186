import { abortController } from '../abort.js'
import { stripLocation } from '../photos.js'
import type { FileInfo, Room } from '../starling.js'

/** An upload that starts at once, and that a message can take over before it ends. A photo or video loses its GPS position. */
export class FileUpload {
  /** The bytes that the node has received. */
  sent = 0
  /** Set when the upload is complete. */
  info?: FileInfo
  /** Set when it has failed. */
  error?: Error
  readonly #abort = abortController()
  readonly #listeners = new Set<() => void>()

  /** `durationMs` marks an audio file as a voice message, and becomes the `duration_ms` of `info`. */
  constructor(
    room: Room,
    /** The file as it was given, before its GPS position is removed. */
    readonly file: File,
    /** The length of a voice message in milliseconds. Other files have none. */
    readonly durationMs?: number,
  ) {
    const progress = (sent: number) => this.#update({ sent })
    stripLocation(file)
      .then((content) => room.upload(content, { signal: this.#abort.signal, progress }))
      .then((info) => this.#update({ info: durationMs ? { ...info, duration_ms: durationMs } : info }), (error: Error) => this.#update({ error }))
  }

  /** Reports each change. It returns a function that removes the listener. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Stops the upload, after which `error` is set. It does nothing once the upload is complete. */
  cancel(): void {
    this.#abort.abort()
  }

  #update(change: Partial<FileUpload>): void {
    Object.assign(this, change)
    for (const listener of [...this.#listeners]) listener()
  }
}
