import { type ChannelPage, listChannels } from '@starling-im/client/channels'
import { type ReactNode, useEffect } from 'react'
import { useLabels } from '../components/labels.js'
import { isListed } from '../core/inbox.js'
import { channelName, hasName } from '../core/names.js'
import { useChannels } from '../hooks/channels.js'
import { inboxes } from '../hooks/conversations.js'
import { connected, useClient } from '../hooks/provider.js'
import { useSharedStore } from '../hooks/shared.js'
import { useList } from '../list/context.js'
import { useStable } from '../ui/effects.js'
import { useOverlays } from '../ui/overlays.js'

/** A `#` and a name with a letter in it, unlike the number of a ticket. The name is its only group. */
export const channelPattern = /(?<![&#])#(?=[\d_-]{0,20}\p{L})([\p{L}\p{M}\p{N}_-]{0,79}[\p{L}\p{M}\p{N}_])/u

/** An unknown name may be that of a new channel, so the list is loaded again at the next multiple of this many milliseconds. */
const reloadInterval = 5000

/** How long a click waits for the current owner of a name that the page already knows, in milliseconds. */
const lookupTimeout = 1500

type Named = { room: string; title?: string }

const indexes = new WeakMap<object, Map<string, string>>()

/** Returns the room with a name or an ID. All links share one index for each state of a list. */
function lookUp(list: object, rooms: () => readonly Named[], name: string): string | undefined {
  const index =
    indexes.get(list) ??
    new Map([
      ...rooms().map(({ room }) => [room, room] as const),
      ...rooms().map(({ room, title }) => [channelName(title || room), room] as const),
    ])
  indexes.set(list, index)
  return index.get(channelName(name)) ?? index.get(name)
}

/** `#name` in a message. It is plain text if there is no such channel, or the list cannot open rooms. */
export function ChannelLink({ name }: { name: string }): ReactNode {
  const { onOpenRoom } = useList()
  return <bdi>{onOpenRoom ? <ResolvedLink name={name} onOpen={onOpenRoom} /> : `#${name}`}</bdi>
}

/** All links share the first page of public channels. Only a click looks the name up, so that no text can cause many requests. */
function ResolvedLink({ name, onOpen }: { name: string; onOpen(room: string): void }): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { attempt } = useOverlays()
  const { byRoom } = useSharedStore(inboxes, client)
  const { channels, loading, hasMore, reload } = useChannels('')
  const joined = () => [...byRoom.values()].filter((c) => isListed(c) && c.role !== 'invited')
  const room = lookUp(channels, () => channels, name) ?? lookUp(byRoom, joined, name)
  const unknown = !room && !hasMore
  const recheck = useStable((signal: AbortSignal) => {
    if (unknown && !loading) setTimeout(() => signal.aborted || reload(), reloadInterval - (Date.now() % reloadInterval))
  })
  useEffect(() => {
    const abort = new AbortController()
    recheck(abort.signal)
    return () => abort.abort()
  }, [recheck])
  if (unknown) return `#${name}`
  const open = async () => {
    // Since the list was loaded, the name may have passed to another channel.
    const signal = room ? AbortSignal.timeout(lookupTimeout) : undefined
    const { channels } = await listChannels(connected(client), { query: name, exact: true, signal }).catch((error): ChannelPage => {
      if (!room) throw error
      return { channels: [] }
    })
    const named = channels.filter((channel) => hasName(channel, name))
    // Of older duplicates, the one that has had the name from its start wins.
    const found = (named.find((channel) => channel.room === channelName(name)) ?? named[0])?.room ?? room ?? channels[0]?.room
    if (!found) throw new Error(labels.noChannels)
    onOpen(found)
  }
  return (
    <button type="button" className="starling-channel-link" onClick={() => attempt(open)}>
      #{name}
    </button>
  )
}
