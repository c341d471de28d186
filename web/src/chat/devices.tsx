import { useClient } from '@starling-im/react'
import { type ReactNode, useEffect, useState } from 'react'
import { savedAccount } from './account'
import { AddDeviceButton } from './invite-buttons'
import { signInId } from './secret'
import { type Device, endSignIn, listSignIns } from './signins'
import { day, say } from './words'

/** The user's other devices and open invitations. Only a device with a secret can add another. */
export function OtherDevices(): ReactNode {
  const client = useClient()
  const [devices, setDevices] = useState<Device[]>([])
  const [failed, setFailed] = useState(false)
  const own = signInId(savedAccount()?.secret)
  const update = async (end?: string) => {
    if (!client) return
    try {
      if (end) await endSignIn(client, end)
      setDevices((await listSignIns(client)).filter(({ id }) => id !== own))
      setFailed(false)
    } catch {
      setFailed(!!(own ?? end)) // the users of an app's own backend have no list to miss
    }
  }
  useEffect(() => void update(), [client])
  if (!own && !devices.length && !failed) return null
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
      {own && <AddDeviceButton />}
    </fieldset>
  )
}
