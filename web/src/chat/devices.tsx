import { useClient } from '@starling-im/react'
import { type ReactNode, useEffect, useState } from 'react'
import { savedAccount } from './account'
import { signInId } from './secret'
import { say } from './words'

interface Device {
  id: string
  device?: string
  created_ms: number
  last_used_ms?: number
}

/** The SDK's declarations leave out its method for a node's queries. */
interface Queries {
  query<T>(what: string, args: string[], signal: AbortSignal): Promise<T>
}

/** How long a request may take, in milliseconds. */
const timeout = 10_000

const day = (ms: number) => new Date(ms).toLocaleDateString(undefined, { dateStyle: 'medium' })

/** The user's other devices and open invitations. It is empty if there are none. */
export function OtherDevices(): ReactNode {
  const client = useClient() as Queries | undefined
  const [devices, setDevices] = useState<Device[]>([])
  const [failed, setFailed] = useState(false)
  const own = signInId(savedAccount()?.secret)
  const update = async (end?: string) => {
    if (!client) return
    try {
      if (end) await client.query('signins.end', [end], AbortSignal.timeout(timeout))
      setDevices((await client.query<Device[]>('signins', [], AbortSignal.timeout(timeout))).filter(({ id }) => id !== own))
      setFailed(false)
    } catch {
      setFailed(!!(own ?? end)) // the users of an app's own backend have no list to miss
    }
  }
  useEffect(() => void update(), [client])
  if (!devices.length && !failed) return null
  return (
    <fieldset className="devices">
      <legend>{say('Other devices')}</legend>
      {devices.map(({ id, device, created_ms, last_used_ms }) => {
        const [name, action] = last_used_ms ? [device || say('Unnamed device'), say('Sign out')] : [say('Unused invitation'), say('Revoke')]
        return (
          <div key={id} className="starling-inline">
            <div>
              <bdi>{name}</bdi>
              <p className="starling-hint">{last_used_ms ? say('Last used {}', day(last_used_ms)) : day(created_ms)}</p>
            </div>
            <button className="starling-button" data-variant="quiet" aria-label={`${action}: ${name}`} onClick={() => update(id)}>
              {action}
            </button>
          </div>
        )
      })}
      {failed && (
        <p className="starling-problem" role="alert">
          {say('The server is not available. Try again.')}
        </p>
      )}
    </fieldset>
  )
}
