import { type RefObject, useRef } from 'react'
import { keepFocusIn, restoreFocus, useBeforePaint } from '../ui/effects.js'

/** Returns the focus when the search or the room closes. Call the result just before the search opens. */
export function useReturnedFocus(chat: RefObject<Element | null>, room: string, searching: boolean): () => void {
  const last = useRef({ room, searching, opener: null as Element | null }).current
  useBeforePaint(() => {
    if (last.searching && !searching) {
      if (document.activeElement === document.body) restoreFocus(last.opener)
      // The search replaces the sidebar, so an opener in there is gone.
      keepFocusIn(chat.current, '.starling-bar > .starling-tool, .starling-header button')
    }
    if (last.room && !room) {
      keepFocusIn(chat.current, `[data-room="${CSS.escape(last.room)}"]`)
      keepFocusIn(chat.current, '.starling-start button')
    }
    Object.assign(last, { room, searching })
  }, [chat, last, room, searching])
  return () => {
    last.opener = document.activeElement
  }
}
