// A signed-in user's ways back into their account: the offer of a recovery code, the settings, and the warning before a sign-out.
import { signal } from '@preact/signals'
import { Dialog, FormDialog, Problem, useAction, useConnection, useOverlays } from '@starling-im/react'
import { type ReactNode, useEffect, useState } from 'react'
import { localStore } from '../storage'
import { savedAccount } from './account'
import { Field, ShownCode, ask, submitting } from './codes'
import { reminderKey } from './recovery-reminder'
import { signInId } from './secret'
import { useCountedAsOpen } from './settings-state'
import { day, labels, say } from './words'

/** The answer to the action `account`. */
interface Ways {
  other_devices: number
  single_sign_on?: boolean
  recovery?: boolean
  recovery_created_ms?: number
  email?: boolean
  email_sign_in?: boolean
  address?: string
}

/** The days until the page asks again whether the user has a code, and until it repeats a declined offer. */
const [checkDays, declinedDays] = [7, 30]

/** The time of day shows a user whether a code is the one that they made. */
const moment = (ms: number) => new Date(ms).toLocaleString(labels.locale, { dateStyle: 'medium', timeStyle: 'short' })
const ownSecret = () => savedAccount()?.secret
const askAsDevice = <Answer,>(action: Parameters<typeof ask>[0], body = {}) => ask<Answer>(action, { ...body, secret: ownSecret() })
const remindIn = (days: number) => localStore.setItem(reminderKey, `${signInId(ownSecret())} ${Date.now() + days * 86_400_000}`)

/** It is undefined until a node has answered, and for a user whom the app's backend has signed in. */
function useWays(): Ways | undefined {
  const [ways, setWays] = useState<Ways>()
  const connected = useConnection().state === 'connected'
  useEffect(() => void (connected && ownSecret() && askAsDevice<Ways>('account').then(setWays, console.warn)), [connected])
  return ways
}

/** The number of codes that this page has made. The offer ends with the first, wherever the user has asked for it. */
const codesMade = signal(0)

function OpenButton({ label, children }: { label: string; children: ReactNode }): ReactNode {
  const { show } = useOverlays()
  return (
    <button type="button" className="starling-button" data-variant="quiet" aria-haspopup="dialog" onClick={() => show(children)}>
      {say(label)}
    </button>
  )
}

/** It is part of the sidebar and no dialog, so that a new user can start to chat. */
export function RecoveryOffer(): ReactNode {
  const ways = useWays()
  const [declined, setDeclined] = useState(false)
  const needed = ways?.recovery && !ways.recovery_created_ms && !codesMade.value
  useEffect(() => void (ways && !needed && remindIn(checkDays)), [ways, needed])
  if (!needed || declined) return null
  const decline = () => {
    remindIn(declinedDays)
    setDeclined(true)
  }
  return (
    <section className="recovery-offer" aria-label={say('Recovery code')}>
      <p>{say('If you lose this browser, a recovery code gets you back in.')}</p>
      <div className="starling-inline" style={{ flexWrap: 'wrap' }}>
        <OpenButton label="Get a recovery code">
          <RecoveryDialog />
        </OpenButton>
        <button className="starling-link" onClick={decline}>
          {say('Not now')}
        </button>
      </div>
    </section>
  )
}

/** Makes a code at once, unless that would replace one. It asks the node, because another device may just have made one. */
function RecoveryDialog(): ReactNode {
  const { show } = useOverlays()
  const [code, setCode] = useState('')
  const [oldCreated, setOldCreated] = useState<number>()
  const [run, error, busy] = useAction()
  useCountedAsOpen()
  const create = async () => {
    setCode((await askAsDevice<{ code: string }>('recovery-code')).code)
    codesMade.value++
  }
  const begin = async () => {
    const { recovery_created_ms } = await askAsDevice<Ways>('account')
    if (recovery_created_ms) setOldCreated(recovery_created_ms)
    else await create()
  }
  useEffect(() => void run(begin), [])
  const [label, action] = code ? ['I have saved it', () => show()] : oldCreated ? ['Replace the code', () => run(create)] : ['Retry', () => run(begin)]
  return (
    <Dialog title={say('Recovery code')}>
      <div style={{ display: 'grid', gap: 12 }}>
        {code ? <ShownCode code={code} /> : oldCreated && <p>{say('Your code from {} will stop working.', day(oldCreated))}</p>}
        {busy && <p role="status">{say('Connecting…')}</p>}
        <Problem error={error} />
        {(code || oldCreated || error) && (
          <div className="starling-buttons">
            <button key={label} className="starling-button" disabled={busy} onClick={action}>
              {say(label)}
            </button>
          </div>
        )}
      </div>
    </Dialog>
  )
}

function Row({ name, value, children }: { name: string; value?: string; children: ReactNode }): ReactNode {
  return (
    <div className="starling-inline" style={{ flexWrap: 'wrap' }}>
      <div style={{ flexGrow: 1 }}>
        {say(name)}
        <p className="starling-hint">
          <bdi>{value || say('You have none')}</bdi>
        </p>
      </div>
      {children}
    </div>
  )
}

/** The user's recovery code and email address. */
export function RecoverySettings(): ReactNode {
  const { recovery, recovery_created_ms: created, email, address } = useWays() ?? {}
  if (!recovery && !address) return null
  return (
    <fieldset className="devices recovery">
      <legend>{say('Getting back in')}</legend>
      {recovery && (
        <Row name="Recovery code" value={created ? say('Made on {}', moment(created)) : ''}>
          <OpenButton label={created ? 'Replace the code' : 'Get a recovery code'}>
            <RecoveryDialog />
          </OpenButton>
        </Row>
      )}
      {(email || address) && (
        <Row name="Email address" value={address}>
          {email && (
            <OpenButton label={address ? 'Change the address' : 'Add an address'}>
              <AddressDialog />
            </OpenButton>
          )}
          {address && (
            <OpenButton label="Remove the address">
              <RemoveAddress address={address} />
            </OpenButton>
          )}
        </Row>
      )}
    </fieldset>
  )
}

/** The address counts only once the code that was mailed to it has come back. */
function AddressDialog(): ReactNode {
  const [address, setAddress] = useState('')
  const [run, error, busy] = useAction()
  useCountedAsOpen()
  const send = async (values: FormData) => {
    await askAsDevice('address-code', { address: values.get('address') })
    setAddress(String(values.get('address')))
  }
  const verify = (values: FormData) => askAsDevice('address-verify', { address, code: values.get('code') })
  if (address)
    return (
      <FormDialog title={say('Email address')} submit={say('Confirm')} onSubmit={verify}>
        <p role="status">{say('We have mailed a code to {}. Enter it within 15 minutes.', address)}</p>
        <Field name="code" />
      </FormDialog>
    )
  return (
    <Dialog title={say('Email address')}>
      <form onSubmit={submitting((values) => run(() => send(values)))}>
        <Field name="address" />
        <p className="starling-hint">{say('Only you see your address. It gets sign-in codes, and emails about messages that you have missed.')}</p>
        <Problem error={error} />
        <div className="starling-buttons">
          <button className="starling-button" disabled={busy}>
            {say('Send code')}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function RemoveAddress({ address }: { address: string }): ReactNode {
  useCountedAsOpen()
  return (
    <FormDialog title={say('Email address')} submit={say('Remove the address')} danger onSubmit={() => askAsDevice('address-remove')}>
      <p>{say('You will get no more sign-in codes or other emails at {}.', address)}</p>
    </FormDialog>
  )
}

function warningOf(ways: Ways | undefined): string[] {
  if (!ways) return [say('If this is your only device, you will need a recovery code or a new sign-in link to come back.')]
  const { other_devices, single_sign_on, recovery_created_ms: created, email_sign_in, address } = ways
  const byEmail = email_sign_in && address && say('You can come back with a code that is mailed to {}.', address)
  const back = byEmail || (created && say('To come back, you will need your recovery code from {}.', day(created)))
  if (single_sign_on || (other_devices && back)) return []
  if (other_devices) return [say('You have no recovery code. To come back, you will need one of your other devices.')]
  return [
    say('This is your only signed-in device.'),
    back || say('You have no recovery code. Without one, only the operator of the server can let you back in.'),
  ]
}

/** Says what the user needs to come back. Until a node has answered, it assumes the worst. */
export function LastDeviceWarning(): ReactNode {
  const ways = useWays()
  const warning = ownSecret() && warningOf(ways).join(' ')
  if (!warning) return null
  return (
    <>
      <p className="last-device" role="status">
        <strong>{warning}</strong>
      </p>
      {ways?.recovery && (
        <OpenButton label={ways.recovery_created_ms ? 'Replace the code' : 'Get a recovery code'}>
          <RecoveryDialog />
        </OpenButton>
      )}
    </>
  )
}
