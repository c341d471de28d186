import { type ReactNode, useEffect, useState } from 'react'
import type { Account } from './account'
import { LanguageChoice } from './language-choice'
import { newDevice } from './new-device'
import { post } from './secret'
import { SignIn } from './signin'
import { say } from './words'

export { ConfirmSwitch } from './new-device'
export { ReturnButtons } from './return'

type Refusal = 'invitation-used' | 'invitation-expired' | 'invitation-invalid'
const refusals: Record<string, Refusal> = { conflict: 'invitation-used', token_expired: 'invitation-expired' }

async function redeem(secret: string): Promise<Account | Refusal> {
  const response = await post('redeem', { secret, ...newDevice() })
  const answer = await response.json()
  if ([400, 401].includes(response.status)) return refusals[answer.code] ?? 'invitation-invalid'
  if (!response.ok) throw new Error(answer.message)
  return answer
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
