// Each open view has a history entry with the same URL. Closing a view by other means leaves its entry for the next
// view, because `history.back()` is asynchronous and would race with the application's own navigation.
import { useBeforePaint, useStable } from './effects.js'

/** The functions that close the open views, with the top one last. */
const views: (() => void)[] = []
let users = 0
/** The history entry that was seen last. */
let last = { depth: 0, url: '' }

const currentEntry = () => ({ depth: Number(history.state?.starlingViews) || 0, url: location.href })

function addEntries(): void {
  if (users === 0) return
  for (let { depth } = currentEntry(); depth < views.length; depth++) history.pushState({ ...history.state, starlingViews: depth + 1 }, '')
  last = currentEntry()
}

function onPopState(): void {
  const from = last
  last = currentEntry()
  const closing = views.splice(last.depth)
  for (const close of closing.reverse()) close()
  if (closing.length === 0 && last.url === from.url && last.depth < from.depth) history.back() // the entry had no view
}

/** Lets Back close a view while it is open. */
export function useView(open: boolean, onClose: () => void): void {
  const close = useStable(onClose)
  useBeforePaint(() => {
    if (!open) return
    views.push(close)
    addEntries()
    return () => void (views.includes(close) && views.splice(views.indexOf(close), 1))
  }, [open, close])
}

/** Connects the views to the browser's history. */
export function useBackButton(enabled: boolean): void {
  useBeforePaint(() => {
    if (!enabled) return
    if (users++ === 0) addEventListener('popstate', onPopState)
    return () => {
      if (--users === 0) removeEventListener('popstate', onPopState)
    }
  }, [enabled])
  useBeforePaint(addEntries) // the application may have added an entry, for which there is no event
}
