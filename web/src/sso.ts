import { useEffect, useState } from 'preact/hooks'
import { sessionStore } from './storage'

/** Goes to the identity provider, which returns to this view of the page. */
function start(): void {
  const route = location.hash.startsWith('#/') ? location.hash : '' // any other fragment may hold a secret
  sessionStore.setItem('began login', 'true') // see invitationOf
  location.assign(`sso/start?return=${encodeURIComponent(new URL('.', location.href) + location.search + route)}`)
}

/** Returns the function that starts a single sign-on, once the node has said that this page has one. */
export function useSingleSignOn(): (() => void) | undefined {
  const [offered, setOffered] = useState(false)
  useEffect(() => {
    fetch('sso/offered')
      .then(async (response) => setOffered((await response.text()) === 'true'))
      .catch(console.warn)
  }, [])
  return offered ? start : undefined
}
