import type { Kind } from '@starling-im/client'
import { createContext, type ReactNode, useContext, useMemo } from 'react'

/** The English texts of the components. */
export const defaultLabels = {
  /** The locale of dates and times. Default: the browser's. */
  locale: undefined as string | undefined,
  conversations: 'Conversations',
  noConversations: 'No conversations yet',
  moreConversations: 'Show more',
  invitation: 'Invitation',
  acceptInvitation: 'Accept invitation',
  unread: (count: number) => `${count} unread`,
  you: 'You',
  online: 'Online',
  away: 'Away',
  connecting: 'Connecting…',
  disconnected: 'Disconnected',
  loading: 'Loading…',
  messages: 'Messages',
  noMessages: 'No messages yet',
  olderMessages: 'Show older messages',
  latestMessages: 'Jump to latest',
  sending: 'Sending…',
  accepted: 'Waiting for delivery',
  notSent: 'Not sent',
  retry: 'Retry',
  discard: 'Discard',
  edited: 'edited',
  deleted: 'Message deleted',
  forwarded: 'Forwarded',
  writing: 'Writing',
  stop: 'Stop',
  cancelled: 'Stopped',
  failed: 'Failed',
  too_long: 'Cut off: too long',
  thread: 'Thread',
  closeThread: 'Close thread',
  replyInThread: 'Reply in thread',
  replies: (count: number) => (count === 1 ? '1 reply' : `${count} replies`),
  writeMessage: 'Write a message',
  writeReply: 'Write a reply',
  send: 'Send',
  typing: (names: readonly string[], others: number) =>
    `${names.join(', ')}${others ? ` and ${others} more` : ''} ${names.length + others > 1 ? 'are' : 'is'} typing…`,
  /** Describes an event that is not a message. Events without a description are not shown. */
  notice(kind: Kind | undefined, user: string, subject: string): string | undefined {
    if (kind === 'create') return `${user} created the room`
    if (kind === 'join') return `${user} joined`
    if (kind === 'leave') return `${user} left`
    if (kind === 'invite') return `${user} invited ${subject}`
    if (kind === 'kick') return `${user} removed ${subject}`
    return undefined
  },
}

export type Labels = typeof defaultLabels

const LabelsContext = createContext(defaultLabels)

/** Replaces some texts of the components below it, for example to translate them. */
export function LabelsProvider({ labels, children }: { labels: Partial<Labels>; children?: ReactNode }): ReactNode {
  const outer = useLabels()
  const merged = useMemo(() => ({ ...outer, ...labels }), [outer, labels])
  return <LabelsContext value={merged}>{children}</LabelsContext>
}

export const useLabels = (): Labels => useContext(LabelsContext)
