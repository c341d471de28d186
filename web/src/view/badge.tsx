import type { ReadonlySignal } from '@preact/signals'
import type { Link } from '../chat'
import { say } from '../words'

const names: Record<string, string> = { webtransport: 'WebTransport', websocket: 'WebSocket', sse: 'HTTP' }

/** Where the page is connected, and how. */
export function Badge({ link }: { link: ReadonlySignal<Link> }) {
  const { state, id, region, transport, trip } = link.value
  const text = state === 'connected' ? `${id} · ${region} · ${names[transport] ?? transport}` : say(state === 'ended' ? 'signed out' : 'reconnecting')
  return (
    <footer class={`badge ${state}`}>
      <i /> <span role="status">{text}</span>
      {state === 'connected' && trip !== undefined && ` · ${trip < 10 ? trip.toFixed(1) : Math.round(trip)} ms`}
    </footer>
  )
}

/** Says in a conversation that it stands still: on phones the badge is out of sight there. */
export function Away({ link }: { link: ReadonlySignal<Link> }) {
  const { state, problem } = link.value
  return (
    <p class="away" role="status">
      {state === 'away' && say('You are offline. Your messages will be sent when the connection is restored.')}
      {state === 'ended' && `${say('You are signed out')}: ${problem}`}
    </p>
  )
}
