import type { Conversation } from '@starling-im/client'
import { useMemo } from 'react'
import { emptyInbox, Inbox, isListed, otherUser } from '../core/inbox.js'
import { useClient } from './provider.js'
import { SharedStores, useSharedStore } from './shared.js'

export interface ConversationItem extends Conversation {
  /** The other user of a direct conversation. */
  otherUser?: string
  muted: boolean
}

export interface Conversations {
  /** Pinned conversations first, then by their latest message. It includes invitations and archived conversations. */
  conversations: readonly ConversationItem[]
  /** The unread messages in those that are neither muted nor archived. */
  unread: number
  loading: boolean
  /** Why the conversations are no longer updated. */
  error?: Error
  hasMore: boolean
  loadMore(): Promise<void>
}

const inboxes = new SharedStores<Inbox, []>(emptyInbox, (client) => {
  const inbox = new Inbox(client)
  void inbox.start()
  return [inbox, () => inbox.stop()]
})

const timeOf = (conversation: Conversation) => conversation.last?.time.getTime() ?? 0

/** Returns the user's conversations, and keeps them current. */
export function useConversations(): Conversations {
  const client = useClient()
  const { byRoom, loading, error, hasMore } = useSharedStore(inboxes, client)
  const loadMore = useMemo(() => async () => inboxes.peek(client)?.loadMore(), [client])
  return useMemo(() => {
    const conversations = [...byRoom.values()]
      .filter(isListed)
      .map((c) => ({ ...c, otherUser: otherUser(client?.user ?? '', c.room), muted: (c.mutedUntil?.getTime() ?? 0) > Date.now() }))
      .sort((a, b) => Number(b.pinned) - Number(a.pinned) || timeOf(b) - timeOf(a))
    const unread = conversations.reduce((sum, c) => sum + (c.muted || c.archived ? 0 : c.unread), 0)
    return { conversations, unread, loading, error, hasMore, loadMore }
  }, [client, byRoom, loading, error, hasMore, loadMore])
}
