import { type RefObject, useCallback, useEffect, useLayoutEffect, useRef, useState } from 'react'
import { ScrollAnchor } from '../core/scroll.js'
import type { Messages } from '../hooks/messages.js'

/** Within this many pixels of either end of the list, more messages are loaded. */
const preloadDistance = 800

interface Scrolling {
  list: RefObject<HTMLDivElement | null>
  content: RefObject<HTMLDivElement | null>
  atEnd: boolean
  onScroll(): void
  scrollToLatest(): void
  /** Why more messages could not be loaded. */
  error?: Error
}

/** Keeps the reader's position in a list of messages, and loads more near its ends. */
export function useScrolling(timeline: Messages): Scrolling {
  const list = useRef<HTMLDivElement>(null)
  const content = useRef<HTMLDivElement>(null)
  const latest = useRef(timeline)
  const [atEnd, setAtEnd] = useState(true)
  const [error, setError] = useState<Error>()
  const [{ anchor, setPinned }] = useState(() => {
    let pinned = true // the anchor needs the value before the next render
    const setPinned = (value: boolean) => {
      pinned = value && !latest.current.hasNewer
      setAtEnd(pinned)
    }
    const hasNewer = () => latest.current.hasNewer
    const host = { list: () => list.current, rows: '.starling-row', hasNewer, isAtEnd: () => pinned, setAtEnd: setPinned }
    return { anchor: new ScrollAnchor(host), setPinned }
  })
  const loadNearEnds = usePreloading(list, latest, setError)

  /** Set until the newest messages have been loaded and scrolled to. */
  const toLatest = useRef(false)
  const unsent = useRef(new Set<string>())
  const reposition = useCallback(() => {
    if (toLatest.current && !latest.current.hasNewer) {
      toLatest.current = false
      setPinned(true)
    }
    anchor.restore()
    anchor.record()
    loadNearEnds()
  }, [anchor, setPinned, loadNearEnds])
  useLayoutEffect(() => {
    latest.current = timeline
    const keys = timeline.messages.filter((message) => message.seq === 0).map((message) => message.key)
    if (keys.some((key) => !unsent.current.has(key))) toLatest.current = true // the user has sent a message
    unsent.current = new Set(keys)
    reposition()
  }, [timeline, reposition])
  useEffect(() => anchor.observe(content.current), [anchor])

  const onScroll = () => {
    anchor.record()
    loadNearEnds()
  }
  const scrollToLatest = () => {
    toLatest.current = true
    timeline.jumpTo().catch(setError)
    reposition()
    list.current?.focus({ preventScroll: true }) // the button disappears
  }
  return { list, content, atEnd, onScroll, scrollToLatest, error }
}

/** Returns a function that loads a page if the reader is near an end of the list, one page at a time. */
function usePreloading(list: RefObject<HTMLElement | null>, timeline: RefObject<Messages>, setError: (error?: Error) => void): () => void {
  const busy = useRef(false)
  return useCallback(
    function check() {
      const element = list.current
      if (busy.current || !element?.clientHeight) return // a hidden list is near both ends
      const { hasOlder, hasNewer, loadOlder, loadNewer } = timeline.current
      const below = element.scrollHeight - element.scrollTop - element.clientHeight
      const load = (hasOlder && element.scrollTop < preloadDistance && loadOlder) || (hasNewer && below < preloadDistance && loadNewer)
      if (!load) return
      busy.current = true
      const done = (error?: Error) => {
        busy.current = false
        setError(error)
        if (!error) check() // a page can be short or empty
      }
      load().then(() => requestAnimationFrame(() => done()), done)
    },
    [list, timeline, setError],
  )
}
