import type { Client } from '../starling.js'
import { pause } from '../wait.js'
import { participantsOf, type Status } from './signaling.js'
import type { GroupCallStatus } from './state.js'

/** The least time between two requests, in milliseconds. */
const pollInterval = 250

/**
 * Reports a room's group call and each change to it, without joining. It returns a function that stops watching.
 * It stops by itself if the app has no calls, and after `onError`, for example if the user may not read the room.
 */
export function watchGroupCall(
  client: Client,
  room: string,
  onChange: (status: GroupCallStatus) => void,
  onError?: (error: Error) => void,
): () => void {
  const stop = new AbortController()
  const { signal } = stop
  const watch = async () => {
    for (let last: Status | undefined; !last || last.enabled; await pause(pollInterval, signal)) {
      const request = JSON.stringify({ action: 'wait', version: last?.version })
      const status = await client.query<Status>('calls.group', [room, request], signal)
      if (signal.aborted) return
      if (!last || status.version !== last.version || !status.enabled) onChange(statusOf(status))
      last = status
    }
  }
  watch().catch((error: Error) => signal.aborted || onError?.(error))
  return () => stop.abort()
}

function statusOf(status: Status): GroupCallStatus {
  const { enabled = false, call } = status
  const open = call?.state === 'active' ? { seq: call.seq, caller: call.caller } : undefined
  return { enabled, call: open, participants: participantsOf(status) }
}
