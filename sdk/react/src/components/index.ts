'use client'

export { Avatar, type AvatarProps } from './avatar.js'
export { Composer, type ComposerProps } from './composer.js'
export { ConversationList, type ConversationListProps } from './conversation-list.js'
export { defaultLabels, type Labels, LabelsProvider } from './labels.js'
export { MessageList, type MessageListProps } from './message-list.js'
export { RoomHeader, type RoomHeaderProps } from './room-header.js'
export { Thread, type ThreadProps } from './thread.js'
