import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { say } from '../words'
import { useDrop } from './file'
import { IconButton } from './icon'

/** Whether the window is too narrow for a panel beside the conversation. The width is the same as in panels.css. */
export const coversConversation = () => matchMedia('(max-width: 700px)').matches

interface Props {
  title: string
  close: () => void
  onDrop?: (files: File[]) => void
  children: ComponentChildren
}

/** What stands beside a conversation; on phones, over it. */
export function Side({ title, close, onDrop, children }: Props) {
  const panel = useRef<HTMLElement>(null)
  const drop = useDrop(onDrop)
  useEffect(() => {
    const key = (e: KeyboardEvent) => e.key === 'Escape' && close()
    addEventListener('keydown', key)
    return () => removeEventListener('keydown', key)
  }, [close])
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null
    panel.current!.focus()
    return () => {
      // On phones the conversation becomes visible, and can take the focus, only after the panel is gone.
      queueMicrotask(() => document.activeElement === document.body && (opener?.closest('article') ?? opener)?.focus({ preventScroll: true }))
    }
  }, [])
  return (
    <aside ref={panel} class="side" aria-label={title} tabIndex={-1} {...drop.handlers}>
      <header>
        <h2>{title}</h2>
        <IconButton of="close" label={say('Close')} onClick={close} />
      </header>
      {children}
      {drop.hint}
    </aside>
  )
}
