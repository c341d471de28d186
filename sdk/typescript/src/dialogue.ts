import type { RoomEvent } from './starling.js'

/** Whether a room is a direct conversation. */
export const isDirect = (room: string): boolean => room.startsWith('dm/')

/** Whether a message is addressed to a bot: it is from someone else, and direct or with a mention. */
export function addresses(event: RoomEvent, bot: string): boolean {
  return event.kind === 'message' && event.user !== bot && !event.removed && (isDirect(event.room) || !!event.mentions?.includes(bot))
}

/** Returns the command that a message gives a bot, if any. A leading `@bot` is ignored. A forward gives none. */
export function commandOf(event: RoomEvent, bot: string): '/stop' | '/regenerate' | undefined {
  if (event.forward || !addresses(event, bot)) return undefined
  const text = event.content.trim()
  const command = text.startsWith(`@${bot}`) ? text.slice(bot.length + 1).trim() : text
  return command === '/stop' || command === '/regenerate' ? command : undefined
}

/**
 * Turns folded history into a dialogue: each of the bot's answers follows its question, and commands, deleted messages
 * and regenerated answers are left out.
 */
export function dialogue(events: readonly RoomEvent[], bot: string): RoomEvent[] {
  const authors = new Map(events.map((event) => [event.seq, event.user]))
  const turns: RoomEvent[] = []
  for (const event of events) {
    if (event.kind !== 'message' || event.removed || event.fold?.gone) continue
    const command = commandOf(event, bot)
    if (!command) turns.push(event)
    if (command !== '/regenerate') continue
    const asked = turns.findLast((turn) => turn.user === event.user && addresses(turn, bot))?.seq ?? 0
    const replaced = turns.findLastIndex((turn) => turn.user === bot && (turn.replyTo ?? 0) >= asked && authors.get(turn.replyTo ?? 0) === event.user)
    if (replaced >= 0) turns.splice(replaced, 1)
  }
  const position = (turn: RoomEvent) => (turn.user === bot && turn.replyTo ? turn.replyTo + 0.5 : turn.seq)
  return turns.sort((a, b) => position(a) - position(b))
}
