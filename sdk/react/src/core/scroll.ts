/** Within this many pixels of the end, a reader who scrolls down is at the end. */
const slack = 40

/** What a {@link ScrollAnchor} needs to know about its list. */
export interface ScrollHost {
  /** The scrolling element. It needs `position: relative` and `overflow-anchor: none`. */
  list(): HTMLElement | null
  /** The CSS selector of the rows. */
  rows: string
  /** Whether the list does not reach the newest message. */
  hasNewer(): boolean
  isAtEnd(): boolean
  setAtEnd(atEnd: boolean): void
}

/** Keeps a list's end in view while the reader is there, and otherwise keeps the row that they read in place. */
export class ScrollAnchor {
  readonly #host: ScrollHost
  #anchor: { row: HTMLElement; top: number } | undefined
  #lastTop = 0

  constructor(host: ScrollHost) {
    this.#host = host
  }

  /** Notes the reader's position. Call it for each scroll event. */
  record(): void {
    const host = this.#host
    const list = host.list()
    if (!list) return
    const below = list.scrollHeight - list.scrollTop - list.clientHeight
    // Text can grow between a scroll and its event, so only a move upwards leaves the end.
    host.setAtEnd(list.scrollTop < this.#lastTop - 1 ? below < 2 : below < slack || (host.isAtEnd() && !host.hasNewer()))
    this.#lastTop = list.scrollTop
    const middle = list.scrollTop + list.clientHeight / 2 // the top row loses its heading when older ones are loaded
    const row = [...list.querySelectorAll<HTMLElement>(host.rows)].find((r) => r.offsetTop + r.offsetHeight > middle)
    this.#anchor = row && { row, top: row.offsetTop - list.scrollTop }
  }

  /** Returns to the noted position. Call it after the rows have changed. */
  restore(): void {
    const list = this.#host.list()
    if (!list) return
    const { row, top = 0 } = this.#anchor ?? {}
    if (this.#host.isAtEnd() && !this.#host.hasNewer()) list.scrollTop = list.scrollHeight
    else if (row?.isConnected && Math.abs(row.offsetTop - top - list.scrollTop) >= 1) list.scrollTop = row.offsetTop - top
    this.#lastTop = list.scrollTop
  }

  /** Restores the position whenever the list or its content changes size. It returns a function that stops that. */
  observe(content: HTMLElement | null): () => void {
    const observer = new ResizeObserver(() => this.restore())
    for (const element of [this.#host.list(), content]) if (element) observer.observe(element)
    return () => observer.disconnect()
  }
}

/** Moves the focus from article to article with the arrow keys. Tab then reaches the buttons of a message. */
export function moveMessageFocus(list: HTMLElement, event: Pick<KeyboardEvent, 'key' | 'target' | 'preventDefault'>): void {
  if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return
  const all = [...list.querySelectorAll('article')]
  const at = all.findIndex((article) => article.contains(event.target as Node))
  const next = at < 0 ? all.at(-1) : all[event.key === 'ArrowUp' ? at - 1 : at + 1]
  if (!next) return
  event.preventDefault()
  next.focus()
}
