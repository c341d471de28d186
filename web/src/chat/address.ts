import type { ChatLocation } from '@starling-im/react'
import { useCallback, useEffect, useState } from 'react'
import { sessionStore } from '../storage'
import { savedAccount } from './account'
import { locationOf, queryOf } from './links'

export const pageUrl = location.origin + location.pathname
export const messageLink = (message: ChatLocation): string => pageUrl + queryOf(message)

const roomInAddress = () => locationOf(location.search).room

/** Remembers where a link leads until the user has signed in, in this tab or in another. */
export function keepDestination(): void {
  if (!roomInAddress()) return
  sessionStore.setItem('destination', location.search)
  if (!savedAccount()) addEventListener('storage', () => savedAccount() && location.reload())
}

/** Goes to the remembered destination, unless the sign-in link has its own. */
export function restoreDestination(): void {
  const query = sessionStore.getItem('destination')
  if (!query) return
  sessionStore.setItem('destination', '')
  if (!roomInAddress()) history.replaceState(null, '', query)
}

/** Returns the destination of a plain click on a link into this chat. A link with a fragment may be a sign-in. */
function clickedLocation(event: MouseEvent): ChatLocation | undefined {
  const link = (event.target as Element).closest('a')
  const wantsNewTab = event.ctrlKey || event.metaKey || event.shiftKey
  if (!link?.href.startsWith(`${pageUrl}?room=`) || link.hash || wantsNewTab) return
  return locationOf(link.search)
}

/** Keeps the open room in the address, so that links and the back button work. Links into this chat open in place. */
export function useAddress(): [at: ChatLocation, open: (to: ChatLocation) => void] {
  const [at, setAt] = useState(() => locationOf(location.search))
  const open = useCallback((to: ChatLocation) => {
    const { fromList, starlingViews = 0 } = history.state ?? {}
    if (!to.room && fromList) {
      // A new entry for the list would make Back open the room again.
      history.replaceState({ starlingViews }, '') // a second tap must not go further back
      return history.go(-1 - starlingViews)
    }
    if (to.room !== roomInAddress()) history.pushState({ fromList: !roomInAddress() }, '', messageLink(to))
    setAt(to)
  }, [])
  useEffect(() => {
    // Back also closes dialogs, which must not scroll to the linked message again.
    const update = () => setAt((old) => (old.room === roomInAddress() ? old : locationOf(location.search)))
    const follow = (event: MouseEvent) => {
      const to = clickedLocation(event)
      if (!to) return
      event.preventDefault()
      open(to)
    }
    addEventListener('popstate', update)
    addEventListener('click', follow)
    update()
    return () => {
      removeEventListener('popstate', update)
      removeEventListener('click', follow)
    }
  }, [open])
  return [at, open]
}
