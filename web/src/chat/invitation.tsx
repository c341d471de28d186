import { type ReactNode, useEffect, useState } from 'react'
import { isOpaque } from '../../../sdk/react/src/core/names'
import { localStore } from '../storage'
import type { Account } from './account'
import { LanguageChoice } from './language-choice'
import { nonceKey, post } from './secret'
import { SignIn } from './signin'
import { say } from './words'

const browsers = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrome|CriOS/, Safari: /Safari/ }
const systems = { iPhone: /iPhone/, iPad: /iPad/, Android: /Android/, Windows: /Windows/, Mac: /Mac/, ChromeOS: /CrOS/, Linux: /Linux/ }
const deviceName = () =>
  [browsers, systems].flatMap((names) => Object.entries(names).find(([, pattern]) => pattern.test(navigator.userAgent))?.[0] ?? []).join(', ')

type Refusal = 'invitation-used' | 'invitation-expired' | 'invitation-invalid'
const refusals: Record<string, Refusal> = { conflict: 'invitation-used', token_expired: 'invitation-expired' }

/** The stored nonce lets this browser, and no other, try again after a lost response. */
async function redeem(secret: string): Promise<Account | Refusal> {
  const nonce = localStore.getItem(nonceKey) || crypto.getRandomValues(new BigUint64Array(3)).join('-')
  localStore.setItem(nonceKey, nonce)
  const response = await post('redeem', { secret, nonce, device: deviceName() })
  const answer = await response.json()
  if ([400, 401].includes(response.status)) return refusals[answer.code] ?? 'invitation-invalid'
  if (!response.ok) throw new Error(answer.message)
  return answer
}

const readableId = (user = '') => (isOpaque(user) ? '' : user)

/** Asks before a link, which anyone can send, signs this device's user out. */
export function ConfirmSwitch({ from, to, onAnswer }: { from: Partial<Account>; to: string; onAnswer(confirmed: boolean): void }): ReactNode {
  const names = [from.name || readableId(from.user) || say('you'), readableId(to) || say('another user')]
  return (
    <div className="starling starling-placeholder signin">
      <h1>{say('This link is for another account')}</h1>
      <p className="starling-hint">{say('It signs {} out on this device, and signs {} in. To go back, you may need a new invitation.', ...names)}</p>
      <button className="starling-button" onClick={() => onAnswer(false)}>
        {say('Keep my account')}
      </button>
      <button className="starling-link" onClick={() => onAnswer(true)}>
        {say('Switch account')}
      </button>
    </div>
  )
}

/** Waits for a click, so that a mail scanner that runs the page does not use the invitation up. */
export function Invitation({ code, automatic, onAccepted }: { code: string; automatic: boolean; onAccepted(account: Account): void }): ReactNode {
  const [stay, setStay] = useState(true)
  const [state, setState] = useState<'open' | 'failed' | 'connecting' | Refusal>(automatic ? 'connecting' : 'open')
  useEffect(() => {
    if (state !== 'connecting') return
    redeem(code).then(
      (result) => (typeof result === 'string' ? setState(result) : onAccepted({ ...result, stay })),
      (error) => {
        console.warn(error)
        setState('failed')
      },
    )
  }, [state])
  if (state !== 'open' && state !== 'failed') return <SignIn state={state} />
  return (
    <div className="starling starling-placeholder signin">
      <img src="app-icon.png" alt="" width={72} height={72} />
      <h1>{say('You are invited to this chat')}</h1>
      <p className="starling-hint">{say('The invitation works once. Accept it on the device and in the browser that you want to use.')}</p>
      <label className="starling-choice">
        <input type="checkbox" checked={stay} onChange={(event) => setStay(event.target.checked)} />
        {say('Stay signed in')}
      </label>
      {state === 'failed' && (
        <p className="starling-problem" role="alert">
          {say('The server is not available. Try again.')}
        </p>
      )}
      <button className="starling-button" onClick={() => setState('connecting')}>
        {say('Accept invitation')}
      </button>
      <LanguageChoice />
    </div>
  )
}
