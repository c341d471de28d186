import { addresses, dialogue, isDirect } from '../dialogue.js'
import type { Room, RoomEvent } from '../starling.js'
import { namesIn, withNames } from './names.js'
import type { BotOptions, ChatMessage } from './options.js'

/** @internal Returns the current state of a message, or undefined if it is gone or is no message. */
export async function currentMessage(room: Room, seq: number, signal: AbortSignal): Promise<RoomEvent | undefined> {
  // Folded history has a thread's replies only under their root, which the raw event names.
  const [raw] = (await room.history(seq - 1, { limit: 1, linearizable: true, signal })).events
  if (raw?.seq !== seq || raw.kind !== 'message' || raw.removed) return undefined
  const { events } = await room.messages({ after: seq - 1, before: seq + 1, thread: raw.thread, linearizable: true, signal })
  return events.find((event) => event.seq === seq && !event.removed && !event.fold?.gone)
}

/** @internal Counts the streamed messages in the chain of replies that ends with `message`, up to `limit`. */
export async function hops(room: Room, message: RoomEvent, limit: number, signal: AbortSignal): Promise<number> {
  let count = 0
  for (let next: RoomEvent | undefined = message; next?.stream && ++count < limit && next.replyTo;) {
    [next] = (await room.history(next.replyTo - 1, { limit: 1, linearizable: true, signal })).events
  }
  return count
}

/** @internal Builds the context for the answer at `answerSeq`. It includes answers to earlier questions that came after the trigger. */
export async function contextOf(room: Room, trigger: RoomEvent, answerSeq: number, limits: Required<BotOptions>, signal: AbortSignal): Promise<ChatMessage[]> {
  const bot = room.client.user
  const range = { thread: trigger.thread, linearizable: true, signal }
  const [root, earlier, later] = await Promise.all([
    trigger.thread ? currentMessage(room, trigger.thread, signal) : undefined,
    room.messages({ ...range, before: trigger.seq, asker: trigger.user, limit: Math.min(200, 2 * limits.contextMessages) }),
    answerSeq > trigger.seq + 1 ? room.messages({ ...range, after: trigger.seq, before: answerSeq, limit: 200 }) : undefined,
  ])
  const events = [
    ...(root ? [root] : []), ...earlier.events.filter((event) => event.seq !== root?.seq),
    ...(later?.events ?? []).filter((event) => event.user === bot && (event.replyTo ?? Infinity) < trigger.seq), trigger,
  ]
  const messages: ChatMessage[] = []
  let bytes = 0
  const turns = dialogue(events, bot)
  // The asker's question must come last, also after /regenerate.
  turns.splice(turns.findLastIndex((turn) => turn.user === trigger.user && addresses(turn, bot)) + 1)
  const names = await namesIn(room, turns)
  for (const turn of turns.reverse()) {
    const { user, stream } = turn
    const content = withNames(turn, names)
    if (!content || stream?.state === 'failed') continue
    bytes += new TextEncoder().encode(content).length
    if (messages.length >= limits.contextMessages || (messages.length > 0 && bytes > limits.contextBytes)) break
    messages.unshift(user === bot ? { role: 'assistant', content } : { role: 'user', content: isDirect(room.name) ? content : `${names.get(user)}: ${content}` })
  }
  return messages
}
