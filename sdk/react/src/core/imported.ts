import type { Room, RoomEvent } from '@starling-im/client'

/** How many entries after the read position are checked for imported ones. */
const probeSize = 20

/** The number of messages up to an event that can be unread. Imported ones cannot. */
const countAt = ({ seq, uncounted }: RoomEvent): number => seq - uncounted
const counts = ({ imported, kind }: RoomEvent): boolean => !imported && (kind === 'message' || kind === 'action')

/** Moves a read position past the imported history that follows it, but not past the event `limit`. Nodes before 0.5.0 do not. */
export async function skipImported(room: Pick<Room, 'messages'>, read: number, limit: RoomEvent, signal?: AbortSignal): Promise<number> {
  const eventsAfter = async (after: number, limit: number) => (await room.messages({ after, oldest: true, limit, signal })).events
  const probe = await eventsAfter(read, probeSize)
  const [unread, last] = [probe.find(counts), probe.at(-1)]
  if (!last || !probe.some(({ imported }) => imported)) return read
  if (unread) return unread.seq - 1
  // Nothing up to `low` is unread, and the result is below `high`.
  let [low, high] = [last.seq, limit.seq]
  if (countAt(limit) === countAt(last)) return high - 1
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    const [next] = await eventsAfter(middle - 1, 1)
    if (next && countAt(next) === countAt(last)) low = next.seq
    else high = middle
  }
  return low
}
