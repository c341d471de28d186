import { type ReactNode, useEffect, useRef, useState } from 'react'
import { IconButton } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { isComposing } from '../core/text.js'
import { keepFocusIn, restoreFocus } from './effects.js'

interface PanelProps {
  title: string
  /** Adds a close button, and is also called for Escape. */
  onClose?(): void
  closeLabel?: string
  /** Controls beside the title. */
  tools?: ReactNode
  className?: string
  children?: ReactNode
}

/** A pane beside a conversation. It takes the focus, and returns it when it closes. */
export function Panel({ title, onClose, closeLabel, tools, className = '', children }: PanelProps): ReactNode {
  const labels = useLabels()
  const panel = useRef<HTMLElement>(null)
  const [opener] = useState(() => globalThis.document?.activeElement)
  useEffect(() => {
    if (!panel.current?.contains(document.activeElement)) panel.current?.focus({ preventScroll: true })
    const chat = panel.current?.closest('.starling-chat, .starling-layout')
    // Removing the panel leaves the focus on the body. The opener may be gone, or a link may have opened the panel.
    return () =>
      queueMicrotask(() => {
        if (document.activeElement === document.body) restoreFocus(opener)
        keepFocusIn(chat, '.starling-header button')
      })
  }, [opener])
  return (
    <section
      ref={panel}
      className={`starling starling-panel ${className}`}
      aria-label={title}
      tabIndex={-1}
      onKeyDown={(event) => event.key === 'Escape' && !isComposing(event.nativeEvent) && onClose?.()}
    >
      <div className="starling-header">
        <div>
          <strong>{title}</strong>
        </div>
        {tools}
        {onClose && <IconButton icon="close" label={closeLabel ?? labels.close} onClick={() => onClose()} />}
      </div>
      {children}
    </section>
  )
}
