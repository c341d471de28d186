import { FormDialog, useCache, useClient, useOverlays } from '@starling-im/react'
import type { ReactNode } from 'react'
import { isVerified, savedAccount, signOut, staying } from './account'
import { LanguageChoice } from './language-choice'
import { NotificationSwitches } from './notification-views'
import { unsubscribe } from './notifications'
import { LastDeviceWarning } from './recovery'
import { setStaying, settingsOpen, useCountedAsOpen } from './settings-state'
import { say } from './words'

/** The settings that apply only to this browser. */
export function DeviceSettings(): ReactNode {
  const client = useClient()
  const { show } = useOverlays()
  useCountedAsOpen()
  return (
    <fieldset className="device">
      <legend>{say('This device')}</legend>
      <label className="starling-choice">
        <input type="checkbox" name="stay" checked={staying.value} aria-describedby="stay-hint" onChange={(event) => setStaying(event.target.checked)} />
        {say('Stay signed in')}
      </label>
      <p id="stay-hint" className="starling-hint">
        {say('New tabs and the installed app open your chats, also offline. Leave it off on a shared computer.')}
      </p>
      {client && <NotificationSwitches client={client} />}
      <LanguageChoice />
      <button className="starling-button" data-variant="quiet" onClick={() => show(<SignOut />)}>
        {say('Sign out')}
      </button>
    </fieldset>
  )
}

function SignOut(): ReactNode {
  const [client, cache] = [useClient(), useCache()]
  useCountedAsOpen()
  const submit = async () => {
    const account = savedAccount()
    settingsOpen.value++ // clearing the cache closes this dialog, which must not start another client
    if (client) await unsubscribe(client).catch(console.warn)
    await cache?.clear().catch(console.warn)
    if (isVerified(account)) await signOut(account)
  }
  return (
    <FormDialog title={say('Sign out')} submit={say('Sign out')} danger onSubmit={submit}>
      <p>{say('Your drafts, unsent messages and saved conversations will be removed from this device.')}</p>
      <LastDeviceWarning />
    </FormDialog>
  )
}
