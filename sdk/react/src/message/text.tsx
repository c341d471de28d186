import type { ReactNode } from 'react'
import { useMentioned, useNamedText } from '../components/quote.js'
import { Markdown } from '../content/markdown.js'
import type { ChatMessage } from '../core/message.js'
import { useList } from '../list/context.js'
import { replaceable } from '../ui/components.js'

export interface MessageTextProps {
  message: ChatMessage
  /** The text so far. Users write it, so never insert it as HTML. */
  text: string
  streaming?: boolean
}

export const MessageText = replaceable('MessageText', function MessageText({ message, text, streaming = false }): ReactNode {
  const { renderText } = useList()
  const mentions = useMentioned(message)
  const named = useNamedText(message, renderText ? text : '')
  return (
    <div className="starling-text" dir="auto" aria-busy={streaming} aria-live={streaming ? 'off' : undefined}>
      {renderText ? (
        renderText(named, message)
      ) : (
        <Markdown text={text} mentions={mentions} everyone={!!message.event.everyone} streaming={streaming} />
      )}
    </div>
  )
})
