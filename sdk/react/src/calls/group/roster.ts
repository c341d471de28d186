import type { Client, Conversation, StarlingError } from '@starling-im/client'
import { type GroupCallParticipant, type GroupCallStatus, watchGroupCall } from '@starling-im/client/group-calls'
import { Cell } from '../../core/store.js'
import { useClient } from '../../hooks/provider.js'
import { SharedStores, useSharedStore } from '../../hooks/shared.js'
import { useGroupCallIn } from '../provider.js'

/** The most rows of the conversation list that show who is in a call. Each needs a long poll. */
const maxWatchedRows = 5
/** How long to wait after a temporary error, in milliseconds. */
const retryDelay = 5000
/** How long a room is watched without a call, in milliseconds. The node may learn of a call later than the inbox does. */
const endDelay = 10_000

export interface Roster {
  participants: readonly GroupCallParticipant[]
  ended?: boolean
}

const unknown: Roster = { participants: [] }

/** Watches one call while the page is visible, and stops for good when it has ended. */
export function watchRoster(client: Client, room: string, watch = watchGroupCall): [Cell<Roster>, stop: () => void] {
  const store = new Cell(unknown)
  const page: Document | undefined = globalThis.document
  let unwatch: (() => void) | undefined
  let timer: ReturnType<typeof setTimeout> | undefined
  const pause = () => {
    clearTimeout(timer)
    unwatch?.()
  }
  const stop = () => {
    pause()
    page?.removeEventListener('visibilitychange', restart)
  }
  const onChange = ({ call, participants }: GroupCallStatus) => {
    clearTimeout(timer)
    if (!call) timer = setTimeout(stop, endDelay)
    store.update({ participants, ended: !call })
  }
  const onError = (error: Error) => {
    clearTimeout(timer)
    const { retryable, code } = error as StarlingError
    if (retryable) timer = setTimeout(restart, retryDelay)
    // A user who has lost the room must not be offered its call.
    store.update(code === 'not_found' ? { ...unknown, ended: true } : unknown)
  }
  const restart = () => {
    pause()
    if (!page?.hidden) unwatch = watch(client, room, onChange, onError)
  }
  page?.addEventListener('visibilitychange', restart)
  restart()
  return [store, stop]
}

/** The key has the call's seq, so that the room's next call gets a new store. */
const rosters = new SharedStores<Cell<Roster>, [room: string, seq: number]>(unknown, (client, room) => watchRoster(client, room))

/** Returns who is in a room's call. A user who is in it needs no further request. */
export function useRoster(room: string, seq: number, wanted = true): Roster {
  const client = useClient()
  const own = useGroupCallIn(room)?.state
  const joined = own && own.participants.length > 0
  const watched = useSharedStore(rosters, wanted && !joined ? client : undefined, room, seq)
  return joined ? own : watched
}

/** Whether a room is among those whose row shows the participants. Archived conversations come last. */
export function isWatchedRow(conversations: readonly Conversation[], room: string): boolean {
  const open = conversations.filter(({ groupCall }) => groupCall).sort((a, b) => Number(a.archived) - Number(b.archived))
  return open.slice(0, maxWatchedRows).some((conversation) => conversation.room === room)
}

/** Chooses at most `count` participants, speakers before others. They keep their order, so that names do not jump around. */
export function featured(participants: readonly GroupCallParticipant[], count: number): GroupCallParticipant[] {
  const rank = ({ speaking, screen }: GroupCallParticipant) => 2 * Number(speaking) + Number(screen)
  const chosen = new Set([...participants].sort((a, b) => rank(b) - rank(a)).slice(0, count))
  return participants.filter((participant) => chosen.has(participant))
}
