import type { Kind, RoomEvent } from '@starling-im/client'
import { callLabels } from './calls-en.js'
import { describeChange } from './english-notices.js'
import { shellLabels } from './shell-en.js'
import { teamLabels } from './team-en.js'

/** The texts that the type `Labels` requires. Add new ones to `defaultLabels`, so that existing translations still compile. */
const requiredLabels = {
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
  /**
   * Describes an event that is not a message. Events without a description are not shown.
   * @example 'invite', 'Alice', 'Bob'
   */
  notice(kind: Kind | undefined, user: string, subject: string): string | undefined {
    if (kind === 'create') return `${user} created the room`
    if (kind === 'join') return `${user} joined`
    if (kind === 'leave') return `${user} left`
    if (kind === 'invite') return `${user} invited ${subject}`
    if (kind === 'kick') return `${user} removed ${subject}`
    return undefined
  },
}

/** The texts that the type `AllLabels` requires. */
const baseLabels = {
  ...requiredLabels,
  historyOffline: 'Any earlier messages appear when the site reconnects.',
  ...shellLabels,
  ...callLabels,
  cancel: 'Cancel',
  close: 'Close',
  save: 'Save',
  more: 'More',
  show: 'Show',
  today: 'Today',
  yesterday: 'Yesterday',
  noResults: 'No results',
  offline: 'You are offline. Your messages will be sent when the connection is restored.',
  newMessages: 'New messages',
  firstUnread: 'Jump to first unread',
  markAllRead: 'Mark as read',
  unreadable: 'This message cannot be shown',
  sent: 'Sent',
  read: 'Read',
  readBy: 'Read by',
  react: 'React',
  whoReacted: 'Who reacted',
  reactedBy: (names: readonly string[], others: number) => `${names.join(', ')}${others ? ` and ${others} more` : ''}`,
  moreReactions: 'Show more reactions',
  reply: 'Reply',
  edit: 'Edit',
  delete: 'Delete',
  deleteMessage: 'Delete message',
  deleteWarning: 'The message will be deleted for everyone. This cannot be undone.',
  moreActions: 'More actions',
  copy: 'Copy',
  copyText: 'Copy text',
  copied: 'Copied',
  notCopied: 'Not copied',
  pinned: 'Pinned',
  pinMessage: 'Pin message',
  unpinMessage: 'Unpin message',
  forward: 'Forward',
  forwardTo: 'Forward to',
  forwardedTo: (name: string) => `Forwarded to ${name}`,
  forwardedFrom: (name: string) => `Forwarded from ${name}`,
  earlierMessage: 'Earlier message',
  report: 'Report',
  reportMessage: 'Report message',
  reportReason: 'Reason',
  reportSpam: 'Spam',
  reportHarassment: 'Harassment',
  reportInappropriate: 'Inappropriate content',
  reportOther: 'Something else',
  reportDetails: 'Details (optional)',
  sendReport: 'Send report',
  reported: 'Reported to the moderators',
  block: 'Block',
  unblock: 'Unblock',
  blockUser: (name: string) => `Block ${name}`,
  unblockUser: (name: string) => `Unblock ${name}`,
  blockWarning:
    'They can no longer message you directly, invite you or see when you are online. Their messages in shared rooms are hidden for you.',
  youBlocked: (name: string) => `You have blocked ${name}.`,
  blockedMessage: 'Message from a blocked user',
  removedFromRoom: 'You are no longer in this room',
  notAMember: 'You are not a member of this room',
  roomUnavailable: 'This conversation is not available',
  roomDeleted: 'The room was deleted',
  readOnly: 'You can read this conversation, but not write in it',
  youAreMuted: 'You are muted in this room',
  youAreMutedUntil: (time: string) => `You are muted until ${time}`,
  signedOut: 'You are signed out',
  suspended: 'Your account is suspended',
  followThread: 'Follow',
  unfollowThread: 'Unfollow',
  alsoInRoom: 'Also send to the conversation',
  mentionSuggestions: 'Members',
  notStored: 'A message could not be saved on this device. Keep this page open until it is sent.',
  attachFiles: 'Attach files',
  dropFiles: 'Drop files to attach them',
  remove: (name: string) => `Remove ${name}`,
  tooManyFiles: (count: number) => `A message can have at most ${count} files`,
  fileTooLarge: (size: string, limit: string) => `The file is too large: ${size}, at most ${limit}`,
  fileUnreadable: 'The file cannot be read',
  fileQuota: 'The file storage quota is full',
  fileForbidden: 'You do not have permission to send files here',
  fileUnavailable: 'The file is temporarily unavailable',
  openOriginal: 'Open original',
  previousImage: 'Previous image',
  nextImage: 'Next image',
  regenerate: 'Regenerate',
  reasoning: 'Reasoning',
  sources: 'Sources',
  approve: 'Approve',
  deny: 'Deny',
  tool: (name: string) => `Tool ${name}`,
  toolAwaiting: 'needs approval',
  toolRunning: 'running',
  toolDone: 'done',
  toolFailed: 'failed',
  toolDenied: 'denied',
  toolUnknown: 'outcome unknown',
  emoji: 'Emoji',
  moreEmoji: 'More emoji',
  searchEmoji: 'Search emoji',
  skinTone: 'Skin tone',
  emojiCategories: 'Categories',
  emojiResults: 'Results',
  emojiUnavailable: 'The emoji could not be loaded',
  emojiRecent: 'Recently used',
  emojiSmileys: 'Smileys',
  emojiPeople: 'People',
  emojiNature: 'Animals and nature',
  emojiFood: 'Food and drink',
  emojiTravel: 'Travel and places',
  emojiActivities: 'Activities',
  emojiObjects: 'Objects',
  emojiSymbols: 'Symbols',
  emojiFlags: 'Flags',
  /**
   * Like `notice`, for bans, mutes, roles, settings and joins of several users.
   * @example { kind: 'ban' }, 'Alice', 'Bob'
   */
  change(event: RoomEvent, user: string, subject: string): string | undefined {
    return describeChange(event, user, subject)
  },
}

/** The English texts of the components. */
export const defaultLabels = { ...baseLabels, ...teamLabels }

/** Every text of the components. Those that were added after 0.4.0 are optional. */
export type AllLabels = typeof baseLabels & Partial<typeof teamLabels>

/** A translation. Texts that it lacks stay English. */
export type Labels = typeof requiredLabels & Partial<Omit<AllLabels, keyof typeof requiredLabels>>
