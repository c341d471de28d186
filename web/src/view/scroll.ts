import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'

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
  return { list, content, atEnd, onScroll, restore }
}
