import { type Room, type RoomEvent, StarlingError } from '../starling.js'
import { StreamExistsError, type StreamWriter, openStream, readStream, restartStream } from '../streams.js'
import { contextOf, currentMessage } from './context.js'
import type { BotOptions, Handler } from './options.js'

/** How often an answer is generated before it fails, so that a question that crashes the bot is given up. */
const maxAttempts = 3

/**
 * @internal Opens the answer to a trigger. Every instance derives the same message ID, so the room keeps one answer.
 * It returns undefined once another instance, or an earlier run, has ended the answer.
 */
export async function claim(room: Room, trigger: RoomEvent, takeoverMs: number, signal: AbortSignal): Promise<StreamWriter | undefined> {
  let existing: RoomEvent | undefined
  try {
    return await openStream(room, { id: `answer-${trigger.seq}`, replyTo: trigger.seq, thread: trigger.thread, ttl: trigger.ttl, restart: false })
  } catch (error) {
    if (!(error instanceof StreamExistsError)) throw error
    existing = error.existing
  }
  while (existing) {
    const attempt = await stalled(room, existing, takeoverMs, signal)
    if (attempt === undefined) break
    try {
      return await restartStream(room, { ...existing, stream: { ...existing.stream, state: 'open', attempt } })
    } catch (error) {
      if (!(error instanceof StarlingError && error.code === 'conflict')) throw error
      existing = await currentMessage(room, existing.seq, signal)
    }
  }
  return undefined
}

/** Watches an answer. It returns the attempt that stopped growing for `ms`, or undefined if the answer ended. */
async function stalled(room: Room, answer: RoomEvent, ms: number, signal: AbortSignal): Promise<number | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined
  let expired = false
  const restartTimer = () => {
    clearTimeout(timer)
    timer = setTimeout(() => { expired = true; reader.close() }, ms)
  }
  const reader = readStream(room, answer, { signal, onUpdate: restartTimer })
  restartTimer()
  try {
    await reader.done
    return undefined
  } catch (error) {
    if (!expired) throw error
    return reader.current.attempt
  } finally {
    clearTimeout(timer)
  }
}

/** @internal Runs the handler and ends the answer. If `stop` aborts, the answer stays open for another instance. */
export async function generate(room: Room, message: RoomEvent, answer: StreamWriter, handler: Handler, options: Required<BotOptions>, stop: AbortSignal): Promise<void> {
  const { signal } = answer
  const abandon = () => answer.abandon()
  if (stop.aborted) return abandon()
  stop.addEventListener('abort', abandon)
  try {
    if (answer.attempt >= maxAttempts) throw new Error(`gave up on message ${message.seq} in room ${room.name} after ${maxAttempts} attempts`)
    const messages = await contextOf(room, message, answer.seq, options, signal)
    if (messages.length === 0) throw new Error(`message ${message.seq} in room ${room.name} has no question to answer`)
    // A handler that ignores the signal must not hold up the room's next question.
    const aborted = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
    signal.throwIfAborted()
    await Promise.race([aborted, (async () => {
      const source = await handler({ room, message, messages, signal, answer })
      if (source !== undefined) await answer.write(source)
    })()])
    if (!signal.aborted && !answer.text) throw new Error(`the handler produced no text for message ${message.seq} in room ${room.name}`)
  } catch (error) {
    if (!signal.aborted) {
      options.onError(error)
      await answer.fail(options.failureText)
    }
  } finally {
    stop.removeEventListener('abort', abandon)
  }
  await answer.end()
}
