import { createContext, type ReactNode, useContext } from 'react'
import type { Draft } from '../compose/drafts.js'
import type { ChatMessage } from '../core/message.js'
import type { ChatLocation } from '../shell/listing.js'

/** Renders a message's text, which grows while the message is streamed. */
export type RenderText = (text: string, message: ChatMessage) => ReactNode

/** What the messages of one list share. */
export interface ListScope {
  direct?: boolean
  /** Default: true. */
  maySend?: boolean
  mayReact?: boolean
  maySave?: boolean
  mayPin?: boolean
  mayModerate?: boolean
  /** The users whose messages are hidden. */
  blocked?: ReadonlySet<string>
  /** The draft of the list's composer, if it has one. */
  draft?: Draft
  renderText?: RenderText
  onOpenThread?(root: number, seq?: number): void
  onOpenUser?(user: string): void
  onOpenRoom?(room: string): void
  onCopyLink?(location: ChatLocation): void
  onMarkUnread?(location: ChatLocation): void
  /** Scrolls to a message. */
  show?(seq: number, thread?: number): void
}

export const ListContext = createContext<ListScope>({})

export const useList = (): ListScope => useContext(ListContext)
