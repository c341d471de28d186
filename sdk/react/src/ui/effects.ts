import { useCallback, useEffect, useRef, useState } from 'react'
import { useBeforePaint } from '../hooks/before-paint.js'

export { useBeforePaint }

/** Returns a function of fixed identity that calls the latest `callback`. Do not call it while rendering. */
export function useStable<Args extends unknown[]>(callback: ((...args: Args) => unknown) | undefined): (...args: Args) => void {
  const latest = useRef(callback)
  useBeforePaint(() => {
    latest.current = callback
  })
  return useCallback((...args) => void latest.current?.(...args), [])
}

/** Whether the main input is a touch screen. */
export const isTouch = (): boolean => !!globalThis.matchMedia?.('(pointer: coarse)').matches

/** Gives the focus back to the element that opened a dialog or a panel. */
export function restoreFocus(opener: Element | null | undefined): void {
  if (!(opener instanceof HTMLElement)) return
  opener.blur() // Chromium gives a field the focus back, but not the text cursor
  opener.closest('article')?.focus({ preventScroll: true }) // a message's buttons are hidden until it has the focus
  opener.focus({ preventScroll: true })
}

/** Focuses the first of the matching elements that can take the focus, unless another element has it. */
export function keepFocusIn(chat: Element | null | undefined, selector: string): void {
  for (const element of chat?.querySelectorAll<HTMLElement>(selector) ?? []) {
    if (document.activeElement === document.body) element.focus({ preventScroll: true })
  }
}

/** Returns a ref, and whether its element has come into view. */
export function useAppeared<E extends Element>(): [ref: (element: E | null) => void, appeared: boolean] {
  const [element, ref] = useState<E | null>(null)
  const [appeared, setAppeared] = useState(false)
  useEffect(() => {
    if (!element || appeared) return
    const options = { root: element.closest('.starling-log'), rootMargin: '400px' }
    const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && setAppeared(true), options)
    observer.observe(element)
    return () => observer.disconnect()
  }, [element, appeared])
  return [ref, appeared]
}
