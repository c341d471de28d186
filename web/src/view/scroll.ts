import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import type { Line, Position } from '../chat'

/** Within this many pixels of the end, a reader who scrolls down is at the end. */
const slack = 40

/**
 * Keeps a list's end in view while the reader is there, and otherwise keeps the line that they read in place, whenever
 * the list or its content changes size. `hasMoreAfter` says that the list does not reach the newest message.
 */
export function useScrollPin(hasMoreAfter = () => false) {
  const list = useRef<HTMLDivElement>(null)
  const content = useRef<HTMLDivElement>(null)
  const atEnd = useSignal(true)
  const anchor = useRef<{ line: HTMLElement; top: number } | undefined>(undefined)
  const lastTop = useRef(0)
  const incomplete = useRef(hasMoreAfter)
  incomplete.current = hasMoreAfter

  const restore = () => {
    const el = list.current
    if (!el) return
    const { line, top = 0 } = anchor.current ?? {}
    if (atEnd.peek() && !incomplete.current()) el.scrollTop = el.scrollHeight
    else if (line?.isConnected && Math.abs(line.offsetTop - top - el.scrollTop) >= 1) el.scrollTop = line.offsetTop - top
    lastTop.current = el.scrollTop
  }
  const onScroll = () => {
    const el = list.current!
    const below = el.scrollHeight - el.scrollTop - el.clientHeight
    // Text can grow between a scroll and its event, so only a move upwards leaves the end.
    atEnd.value = el.scrollTop < lastTop.current - 1 ? below < 2 : below < slack || (atEnd.peek() && !incomplete.current())
    lastTop.current = el.scrollTop
    const middle = el.scrollTop + el.clientHeight / 2 // the top line loses its heading when earlier ones are loaded
    const line = [...el.querySelectorAll<HTMLElement>('.line')].find((l) => l.offsetTop + l.offsetHeight > middle)
    anchor.current = line && { line, top: line.offsetTop - el.scrollTop }
  }
  useEffect(() => {
    const observer = new ResizeObserver(restore)
    observer.observe(list.current!)
    observer.observe(content.current!)
    return () => observer.disconnect()
  }, [])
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
  /** Moves the focus from message to message with the arrow keys. Tab then reaches a message's buttons. */
  const walk = (e: KeyboardEvent) => {
    if (e.key !== 'ArrowUp' && e.key !== 'ArrowDown') return
    const all = [...list.current!.querySelectorAll('article')]
    const at = all.indexOf((e.target as Element).closest('article')!)
    const next = at < 0 ? all.at(-1) : all[e.key === 'ArrowUp' ? at - 1 : at + 1]
    if (!next) return
    e.preventDefault()
    next.focus()
  }
  return { list, content, atEnd, onScroll, restore, reveal, walk }
}

/** Scrolls to each new target once, as soon as it is among the lines. */
export function useReveal(pin: { reveal(seq: number): boolean }, target: Position | undefined, lines: Line[]) {
  const revealed = useRef<Position | undefined>(undefined)
  useLayoutEffect(() => {
    if (target && target !== revealed.current && pin.reveal(target.seq)) revealed.current = target
  }, [target, lines])
}
