import { type ComponentType, createContext, type ReactNode, useContext, useMemo } from 'react'
import type { AvatarProps } from '../components/avatar.js'
import type { ComposerProps } from '../components/composer.js'
import type { MessageListProps } from '../components/message-list.js'
import type { ThreadProps } from '../components/thread.js'
import type { Draft, Upload } from '../compose/drafts.js'
import type { MentionSuggestionsProps } from '../compose/suggestions.js'
import type { ChatMessage } from '../core/message.js'
import type { MessageMenuProps } from '../message/actions.js'
import type { ToolCallProps } from '../message/answer.js'
import type { AttachmentProps } from '../message/attachments.js'
import type { LinkPreviewProps } from '../message/link-preview.js'
import type { MessageProps } from '../message/message.js'
import type { MessageTextProps } from '../message/text.js'
import type { ShellParts } from '../shell/parts.js'

/** The props of each replaceable part. */
export interface Parts extends ShellParts {
  Avatar: AvatarProps
  ConnectionBanner: { className?: string }
  Composer: ComposerProps
  MessageList: MessageListProps
  Thread: ThreadProps
  Message: MessageProps
  MessageText: MessageTextProps
  MessageMenu: MessageMenuProps
  ToolCall: ToolCallProps
  MentionSuggestions: MentionSuggestionsProps
  Notice: { message: ChatMessage }
  Reactions: { message: ChatMessage }
  ReactionsDialog: { message: ChatMessage }
  DeleteDialog: { message: ChatMessage }
  ForwardDialog: { message: ChatMessage }
  ReportDialog: { message: ChatMessage }
  MessageStatus: Pick<MessageProps, 'message' | 'read'>
  MessageToolbar: { message: ChatMessage; onOpenMenu(anchor: DOMRect): void }
  AttachmentView: AttachmentProps
  Lightbox: AttachmentProps
  Sources: { sources: readonly string[] }
  Link: { href: string; label: string; children?: ReactNode }
  LinkPreview: LinkPreviewProps
  Mention: { user: string }
  CodeBlock: { language: string; code: string }
  DayDivider: { day: Date }
  UnreadDivider: object
  EmptyList: { loading: boolean }
  EmojiPicker: { onSelect(emoji: string): void }
  Uploads: { uploads: readonly Upload[]; onRemove(id: number): void }
  RecordButton: { draft: Draft }
  TypingUsers: { room: string }
}

/** Replacements for parts of the kit. Define them outside your components, or they lose their state in each render. */
export type Components = { [Name in keyof Parts]?: ComponentType<Parts[Name]> } & {
  /** Renders the content of messages, by their `type`. */
  messageTypes?: Record<string, ComponentType<{ message: ChatMessage }>>
}

export const ComponentsContext = createContext<Components>({})

/** Returns a component that renders the application's replacement for a part. Inside that, it renders `Default`, so a replacement can wrap it. */
export function replaceable<Name extends keyof Parts>(
  name: Name,
  Default: (props: Parts[Name]) => ReactNode,
): (props: Parts[Name]) => ReactNode {
  return function Part(props) {
    const all = useContext(ComponentsContext)
    const Custom = all[name] as ComponentType<object> | undefined
    const others = useMemo(() => Custom && { ...all, [name]: undefined }, [all, Custom])
    const Shown = Custom ?? (Default as ComponentType<object>)
    const element = <Shown {...props} />
    return others ? <ComponentsContext.Provider value={others}>{element}</ComponentsContext.Provider> : element
  }
}
