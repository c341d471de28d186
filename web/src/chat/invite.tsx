// The dialogs in which users create invitations. They load on demand, with the QR code library.
import { Dialog, Problem, copyText, useAction, useClient, useOverlays, usePermissions } from '@starling-im/react'
import { generate } from 'lean-qr'
import { toSvgDataURL } from 'lean-qr/extras/svg'
import { type ReactNode, useEffect, useMemo, useState } from 'react'
import { savedAccount } from './account'
import { pageUrl } from './address'
import { Administration } from './admin-button'
import { post } from './secret'
import { listSignIns } from './signins'
import { day, say } from './words'

interface Created {
  id: string
  code: string
  expires_ms: number
}

/** How often the page asks whether the new device has signed in, in milliseconds. */
const pollInterval = 2000

const linkOf = ({ code }: Created) => `${pageUrl}#invite=${code}`

/** Returns a new invitation, or 'forbidden'. An error's message is for the user. */
async function create(action: 'link' | 'invite', name?: string): Promise<Created | 'forbidden'> {
  const response = await post(action, { secret: savedAccount()?.secret, name }).catch(() => undefined)
  const answer = await response?.json().catch(() => undefined)
  if (response?.ok && answer) return answer
  if (answer?.code === 'forbidden') return 'forbidden'
  console.warn(answer)
  const problems: Record<number, string> = {
    400: 'This name cannot be used. Enter another.',
    401: 'Your sign-in has expired or is not valid',
    409: action === 'link' ? 'You have too many devices. Sign one out first.' : 'You have reached the limit of invitations. Try again tomorrow.',
    429: 'Too many attempts. Wait a moment and try again.',
  }
  throw new Error(say(problems[response?.status ?? 0] ?? 'The server is not available. Try again.'))
}

/** A link as a QR code and as text. The code is black on white in both themes, because some scanners read no other. */
function SharedLink({ link }: { link: string }): ReactNode {
  const [copied, setCopied] = useState(false)
  const picture = useMemo(() => toSvgDataURL(generate(link), { on: 'black', off: 'white', scale: 5 }), [link])
  return (
    <>
      <img className="qr" src={picture} alt={say('The link as a QR code')} />
      <div className="starling-inline">
        <input className="starling-input" dir="ltr" readOnly aria-label={say('Sign-in link')} value={link} onFocus={(event) => event.target.select()} />
        <button className="starling-button" onClick={() => copyText(link).then(setCopied)}>
          {say(copied ? 'Copied' : 'Copy')}
        </button>
      </div>
      {/^(localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname) && (
        <p className="starling-hint">{say('The address {} works only on this computer. Other devices need a server with a domain name.', location.hostname)}</p>
      )}
    </>
  )
}

/** Signs in another device of the same user. */
export function AddDevice(): ReactNode {
  const [invitation, setInvitation] = useState<Created | 'forbidden'>()
  const [run, error, busy] = useAction()
  const renew = () => {
    setInvitation(undefined)
    void run(async () => setInvitation(await create('link')))
  }
  useEffect(renew, [])
  return (
    <Dialog title={say('Add a device')}>
      {busy && <p role="status">{say('Connecting…')}</p>}
      {invitation === 'forbidden' && (
        <>
          <p>{say('Scan this code with your phone’s camera, and continue with single sign-on.')}</p>
          <SharedLink link={pageUrl} />
        </>
      )}
      {typeof invitation === 'object' && <DeviceCode invitation={invitation} onRenew={renew} />}
      <Problem error={error} />
      {error && (
        <button className="starling-button" onClick={renew}>
          {say('Retry')}
        </button>
      )}
    </Dialog>
  )
}

function DeviceCode({ invitation, onRenew }: { invitation: Created; onRenew(): void }): ReactNode {
  const client = useClient()
  const [outcome, setOutcome] = useState<'ended' | { device?: string }>()
  useEffect(() => {
    if (!client || outcome) return
    const poll = async () => {
      const found = (await listSignIns(client)).find(({ id }) => id === invitation.id)
      if (!found || found.last_used_ms) setOutcome(found ?? 'ended')
    }
    const timer = setInterval(() => client.state === 'connected' && poll().catch(console.warn), pollInterval)
    return () => clearInterval(timer)
  }, [client, invitation, outcome])
  if (outcome === 'ended')
    return (
      <>
        <p role="status">{say('This code is no longer valid.')}</p>
        <button className="starling-button" onClick={onRenew}>
          {say('Show a new code')}
        </button>
      </>
    )
  if (outcome) return <p role="status">{say('Your new device is signed in: {}', outcome.device || say('Unnamed device'))}</p>
  return (
    <>
      <p role="status">{say('Scan this code with your phone’s camera. It works once, within 10 minutes. It signs in as you, so show it to nobody else.')}</p>
      <SharedLink link={linkOf(invitation)} />
    </>
  )
}

/** Creates a new user, and an invitation for them. */
export function InviteColleague(): ReactNode {
  const { show } = useOverlays()
  const { administer } = usePermissions() as { administer?: boolean }
  const [name, setName] = useState('')
  const [invitation, setInvitation] = useState<Created>()
  const [run, error, busy] = useAction()
  const submit = (event: { preventDefault(): void }) => {
    event.preventDefault()
    void run(async () => {
      const created = await create('invite', name.trim())
      if (created === 'forbidden') throw new Error(say('You may not invite people. Ask an administrator.'))
      setInvitation(created)
    })
  }
  return (
    <Dialog title={say('Invite a colleague')}>
      {invitation ? (
        <>
          <p role="status">{say('This link works once, until {}. Send it to {}.', day(invitation.expires_ms), name.trim())}</p>
          <SharedLink link={linkOf(invitation)} />
        </>
      ) : (
        <form onSubmit={submit}>
          <label className="starling-labelled">
            {say('Your colleague’s name')}
            <input
              className="starling-input"
              dir="auto"
              data-autofocus
              maxLength={64}
              readOnly={busy}
              value={name}
              onChange={(event) => setName(event.target.value)}
            />
          </label>
          <p className="starling-hint">
            {say('This creates a new account. Someone who already has one, for example from an import, needs a link from the operator of the server.')}
          </p>
          <Problem error={error} />
          <div className="starling-buttons">
            {administer && (
              <button type="button" className="starling-button" data-variant="quiet" onClick={() => show(<Administration inviting />)}>
                {say('Use email or a list')}
              </button>
            )}
            <button className="starling-button" disabled={busy || !name.trim()}>
              {say('Create invitation')}
            </button>
          </div>
        </form>
      )}
    </Dialog>
  )
}
