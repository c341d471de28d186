'use client'

export { GroupCallBanner, GroupCallButton } from '../calls/open-call.js'
export { CallButtons, CallProvider } from '../calls/provider.js'
export { ConversationSummary, type ConversationSummaryProps } from '../components/conversation-list.js'
export { IconButton } from '../components/icon.js'
export { Problem, useAction } from '../components/problem.js'
export { EncryptionDevices, SignOutWarning } from '../e2ee/index.js'
export type { EncryptionLabels } from '../labels/encryption-en.js'
export type { GroupCallLabels } from '../labels/group-calls-en.js'
export type { VoiceLabels } from '../labels/voice-en.js'
export { type TabNotificationOptions, useTabNotifications } from '../notify/use-notifications.js'
export { copyText } from '../ui/clipboard.js'
export { Dialog, FormDialog } from '../ui/dialog.js'
export { onDemand } from '../ui/on-demand.js'
export { useOverlays } from '../ui/overlays.js'
export {
  ChannelBrowser,
  IncomingWebhooks,
  MarkAllReadDialog,
  MentionList,
  NewChannel,
  SavedMessages,
  StatusDialog,
  TopicDialog,
} from '../views/index.js'
export { Chat, type ChatProps } from './chat.js'
export { Invitation, type InvitationProps } from './invitation.js'
export { type ChatLocation, useRoomName } from './listing.js'
export { Sidebar, type SidebarProps } from './sidebar.js'
