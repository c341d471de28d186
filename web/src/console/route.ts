import { signal } from '@preact/signals'
import { resume, signIn } from './api'

/** The decoded segments of the address after "#/". */
export const route = signal<string[]>([])

export const href = (...segments: string[]) => `#/${segments.map(encodeURIComponent).join('/')}`

export function go(...segments: string[]) {
  location.hash = href(...segments)
}

function segmentsOf(hash: string): string[] {
  try {
    return hash.split('/').slice(1).filter(Boolean).map(decodeURIComponent)
  } catch {
    return [hash] // bad percent-encoding names no page
  }
}

/** Follows the address. A sign-in code is redeemed, and removed from the address bar and the history. */
export function startRouting() {
  const follow = () => {
    const code = location.hash.startsWith('#code=') && new URLSearchParams(location.hash.slice(1)).get('code')
    if (code) {
      history.replaceState(null, '', location.pathname + location.search)
      void signIn(code)
    }
    route.value = segmentsOf(location.hash)
    return !!code
  }
  addEventListener('hashchange', follow)
  if (!follow()) void resume()
}
