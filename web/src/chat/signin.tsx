import { type ReactNode, useEffect, useState } from 'react'
import { useSingleSignOn } from '../sso'
import { LanguageChoice } from './language-choice'
import { endFailed } from './secret'
import { say } from './words'

const headings = {
  'signed-out': 'You are signed out',
  refused: 'Your sign-in has expired or is not valid',
  suspended: 'Your account is suspended',
  'invitation-used': 'This invitation has already been used',
  'invitation-expired': 'This invitation has expired',
  'invitation-invalid': 'This invitation is incomplete or no longer valid',
} as const

function SingleSignOn(): ReactNode {
  const start = useSingleSignOn()
  return (
    start && (
      <button className="starling-button" onClick={start}>
        {say('Continue with single sign-on')}
      </button>
    )
  )
}

/** The buttons for a recovery code and for a mailed code. They load on demand, with their forms. */
function WaysBack(): ReactNode {
  const [buttons, setButtons] = useState<ReactNode>()
  useEffect(() => void import('./invitation').then(({ ReturnButtons }) => setButtons(<ReturnButtons />), console.warn), [])
  return buttons
}

/** The page without a user. It takes a pasted link, because an installed app has no address bar. */
export function SignIn({ state, onSignOut }: { onSignOut?(): void; state: 'connecting' | keyof typeof headings }): ReactNode {
  const [link, setLink] = useState('')
  if (state === 'connecting')
    return (
      <p className="starling starling-placeholder signin" role="status">
        {say('Connecting…')}
      </p>
    )
  const submit = (event: { preventDefault(): void }) => {
    event.preventDefault()
    const { search, hash } = new URL(link)
    location.replace(location.pathname + (search || location.search) + hash)
  }
  return (
    <div className="starling starling-placeholder signin">
      <img src="app-icon.png" alt="" width={72} height={72} />
      <h1>{say(headings[state])}</h1>
      {state !== 'suspended' && <SingleSignOn />}
      <p className="starling-hint">
        {say(
          state === 'suspended'
            ? 'You cannot read or send messages until a moderator restores it.'
            : 'Open a new sign-in link, or paste it here. The person or service that invited you can give you one.',
        )}
      </p>
      {state === 'signed-out' && endFailed && (
        <p className="starling-problem" role="alert">
          {say('The server did not confirm the sign-out. To be safe, remove this device in the settings on another device, or ask an administrator.')}
        </p>
      )}
      {state !== 'suspended' && (
        <form className="starling-inline" onSubmit={submit}>
          <input
            type="url"
            className="starling-input"
            required
            pattern=".*#(.*&)?(token|invite)=.+"
            autoComplete="off"
            placeholder={say('Sign-in link')}
            aria-label={say('Sign-in link')}
            value={link}
            onChange={(event) => setLink(event.target.value)}
          />
          <button className="starling-button">{say('Sign in')}</button>
        </form>
      )}
      {state !== 'suspended' && <WaysBack />}
      {(state === 'refused' || state === 'suspended') && (
        <button className="starling-link" onClick={() => location.reload()}>
          {say('Retry')}
        </button>
      )}
      {onSignOut && (
        <button className="starling-link" onClick={onSignOut}>
          {say('Sign out')}
        </button>
      )}
      <LanguageChoice />
    </div>
  )
}
