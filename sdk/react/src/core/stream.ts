import type { Room, RoomEvent } from '@starling-im/client'
import { readStream, type Snapshot } from '@starling-im/client/streams'

/** A growing text is reported at most this often, in milliseconds. */
const renderInterval = 30

/** Reports the state of a streamed message, at a rate that suits rendering, until it ends or `signal` aborts. Rejects if reading stops first. */
export function watchStream(
  room: Room,
  message: RoomEvent,
  onUpdate: (snapshot: Snapshot) => void,
  signal: AbortSignal,
): Promise<Snapshot> {
  let scheduled = false
  const reader = readStream(room, message, {
    signal,
    onUpdate() {
      if (scheduled) return
      scheduled = true
      setTimeout(() => {
        scheduled = false
        if (!signal.aborted) onUpdate(reader.current)
      }, renderInterval)
    },
  })
  return reader.done
}
