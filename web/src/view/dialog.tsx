import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { say } from '../words'
import { Icon, IconButton, type IconName } from './icon'
import { usePage } from './page'

/** The space between a popup and the edge of the window, in pixels. */
const margin = 8

/** Opens a modal dialog, and gives the focus back when it goes. Returns the properties of the element. */
function useModal() {
  const { show } = usePage()
  const ref = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const [dialog, opener] = [ref.current!, document.activeElement as HTMLElement | null]
    dialog.showModal()
    return () => {
      dialog.close()
      opener?.blur() // Chromium has given it the focus back, but not the text cursor
      opener?.closest('article')?.focus({ preventScroll: true }) // a message's buttons are hidden until it has the focus
      opener?.focus({ preventScroll: true })
    }
  }, [])
  return {
    ref,
    onClose: (e: Event) => (e.target as Element).isConnected && show(),
    onKeyDown: (e: KeyboardEvent) => e.stopPropagation(), // Escape must not also close a panel
  }
}

/** A dialog in the middle of the page. Open it with `Page.show`. */
export function Dialog({ title, children }: { title: string; children: ComponentChildren }) {
  const { show } = usePage()
  return (
    <dialog {...useModal()} class="dialog" aria-label={title}>
      <h2>{title}</h2>
      {children}
      <IconButton of="close" label={say('Close')} onClick={() => show()} />
    </dialog>
  )
}

/** The buttons at the end of a dialog's form. */
export function Submit({ label, disabled, problem }: { label: string; disabled?: boolean; problem: string }) {
  const { show } = usePage()
  return (
    <>
      {problem && <p role="alert">{problem}</p>}
      <footer>
        <button type="button" onClick={() => show()}>
          {say('Cancel')}
        </button>
        <button class="send" disabled={disabled}>
          {label}
        </button>
      </footer>
    </>
  )
}

/** Returns the rectangle of the button that was activated. */
export const anchorOf = (e: Event) => (e.currentTarget as Element).getBoundingClientRect()

/** A small dialog below or above a button. A click outside closes it. */
export function Popup({ label, anchor, children }: { label: string; anchor: DOMRect; children: ComponentChildren }) {
  const { show } = usePage()
  const modal = useModal()
  useLayoutEffect(() => {
    const place = () => {
      const { style, offsetWidth: width, offsetHeight: height } = modal.ref.current!
      const top = anchor.bottom + height + margin <= innerHeight ? anchor.bottom + 4 : anchor.top - height - 4
      style.left = `${Math.max(margin, Math.min(anchor.right, innerWidth - margin) - width)}px`
      style.top = `${Math.max(margin, Math.min(top, innerHeight - margin - height))}px`
    }
    place()
    addEventListener('resize', place)
    return () => removeEventListener('resize', place)
  }, [anchor])
  return (
    <dialog {...modal} class="popup" aria-label={label} onClick={(e) => e.target === e.currentTarget && show()}>
      {children}
    </dialog>
  )
}

export interface MenuItem {
  icon: IconName
  label: string
  danger?: boolean
  run(): void
}

/** A list of actions beside a button. */
export function Menu({ anchor, items }: { anchor: DOMRect; items: MenuItem[] }) {
  const { show } = usePage()
  return (
    <Popup label={say('More')} anchor={anchor}>
      <div class="actions" role="menu" aria-label={say('More')} onKeyDown={moveFocus}>
        {items.map(({ icon, label, danger, run }) => (
          <button
            key={label}
            role="menuitem"
            class={danger ? 'danger' : ''}
            onClick={() => {
              show()
              run()
            }}
          >
            <Icon of={icon} />
            {label}
          </button>
        ))}
      </div>
    </Popup>
  )
}

/** Moves the focus among an element's text fields and buttons with the up and down keys. */
export function moveFocus(e: KeyboardEvent) {
  if ((e.key !== 'ArrowDown' && e.key !== 'ArrowUp') || e.isComposing) return
  const all = [...(e.currentTarget as Element).querySelectorAll<HTMLElement>('input[type=search], li > button, [role=menuitem]')]
  const at = all.indexOf(e.target as HTMLElement)
  if (at < 0) return
  e.preventDefault()
  all.at((at + (e.key === 'ArrowDown' ? 1 : -1)) % all.length)?.focus()
}
