import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { Line, Position } from '../chat'
import { ScrollAnchor, moveMessageFocus } from '../core'

/**
 * Keeps a list's end in view while the reader is there, and otherwise keeps the line that they read in place, whenever
 * the list or its content changes size. `hasMoreAfter` says that the list does not reach the newest message.
 */
export function useScrollPin(hasMoreAfter = () => false) {
  const list = useRef<HTMLDivElement>(null)
  const content = useRef<HTMLDivElement>(null)
  const atEnd = useSignal(true)
  const incomplete = useRef(hasMoreAfter)
  incomplete.current = hasMoreAfter

  const anchor = useMemo(
    () =>
      new ScrollAnchor({
        list: () => list.current,
        rows: '.line',
        hasNewer: () => incomplete.current(),
        isAtEnd: () => atEnd.peek(),
        setAtEnd: (is) => (atEnd.value = is),
      }),
    [],
  )
  const restore = () => anchor.restore()
  const onScroll = () => anchor.record()
  useEffect(() => anchor.observe(content.current), [])
  /** Scrolls a message to the middle and keeps it there. Returns false if it is not in the list. */
  const reveal = (seq: number) => {
    const el = list.current!
    const line = el.querySelector<HTMLElement>(`.line[data-seq="${seq}"]`)
    if (!line) return false
    atEnd.value = false
    el.scrollTop = line.offsetTop - Math.max(0, el.clientHeight - line.offsetHeight) / 2
    onScroll()
    return true
  }
  const walk = (e: KeyboardEvent) => moveMessageFocus(list.current!, e)
  return { list, content, atEnd, onScroll, restore, reveal, walk }
}

/** Scrolls to each new target once, as soon as it is among the lines. */
export function useReveal(pin: { reveal(seq: number): boolean }, target: Position | undefined, lines: Line[]) {
  const revealed = useRef<Position | undefined>(undefined)
  useLayoutEffect(() => {
    if (target && target !== revealed.current && pin.reveal(target.seq)) revealed.current = target
  }, [target, lines])
}
