import type { UIMessageChunk } from 'ai'
import { type Client, type Room, type RoomEvent, StarlingError } from '../starling.js'
import { cancelStream, readStream } from '../streams.js'
import { ChunkEncoder } from './messages.js'

/** @internal One question and its answer, with a subscription of its own. */
export class Exchange {
  readonly room: Room
  readonly #closing = new AbortController()
  readonly #release: () => void
  #answer: Promise<RoomEvent> | undefined
  #cancelling = false

  constructor(client: Client, name: string, private readonly bot: string, private readonly timeoutMs: number) {
    ({ room: this.room, release: this.#release } = client.privateRoom(name))
    this.room.on('end', (error) => this.#closing.abort(error))
  }

  get signal(): AbortSignal {
    return this.#closing.signal
  }

  /** Takes an answer that already exists. */
  found(answer: RoomEvent): void {
    this.#answer = Promise.resolve(answer)
  }

  /** Waits for the answer to a question. Subscribing from the question on also finds an answer that opened first. */
  expect(question: Promise<{ seq: number; epoch: number }>): void {
    this.#answer = new Promise((resolve, reject) => {
      this.signal.addEventListener('abort', () => reject(this.signal.reason))
      question.then(async ({ seq, epoch }) => {
        this.signal.throwIfAborted()
        const timer = setTimeout(() => reject(new StarlingError('unavailable', `${this.bot} did not begin to answer within ${this.timeoutMs} ms`)), this.timeoutMs)
        this.signal.addEventListener('abort', () => clearTimeout(timer))
        const off = this.room.on('event', (event) => {
          if (event.kind !== 'message' || event.user !== this.bot || event.replyTo !== seq) return
          off()
          clearTimeout(timer)
          resolve(event)
        })
        await this.room.follow({ after: seq, epoch })
      }).catch(reject)
    })
    this.#answer.catch(() => {})
  }

  /** Returns the answer as chunks. Cancelling this stream only stops reading. */
  chunks(): ReadableStream<UIMessageChunk> {
    let reading = true
    const pump = async (controller: ReadableStreamDefaultController<UIMessageChunk>) => {
      try {
        const answer = await this.#answer!
        const encoder = new ChunkEncoder(answer, (chunk) => controller.enqueue(chunk))
        for await (const snapshot of readStream(this.room, answer, { signal: this.signal })) encoder.update(snapshot)
        controller.close()
      } catch (error) {
        if (reading) controller.error(error)
      }
      this.close()
    }
    return new ReadableStream({
      start: (controller) => void pump(controller),
      cancel: () => { reading = false; this.close() },
    })
  }

  /** Cancels the answer, as soon as it exists, unless `skip` says otherwise after the current task. */
  async cancel(skip: () => boolean): Promise<void> {
    this.#cancelling = true
    try {
      await new Promise((resolve) => setTimeout(resolve))
      if (skip()) return
      const answer = await this.#answer?.catch(() => undefined)
      if (answer?.stream?.state === 'open') await cancelStream(this.room, answer.seq)
    } finally {
      this.#cancelling = false
      this.close()
    }
  }

  /** Ends the subscription, but not before a cancellation has found its answer. */
  close(): void {
    if (this.#cancelling) return
    this.#closing.abort(new DOMException('The answer is no longer being read.', 'AbortError'))
    this.#release()
  }
}
