// What the signed-out page and the settings share about recovery codes and mailed codes. docs/guide/sign-in.md describes the requests.
import { copyText } from '@starling-im/react'
import { type ReactNode, useState } from 'react'
import { language } from '../language'
import { pageUrl } from './address'
import { askAnyNode, sessionOrigin } from './nodes'
import { say } from './words'

type Action = 'account' | 'recovery-code' | 'recover' | 'methods' | 'mail-code' | 'mail-redeem' | 'address-code' | 'address-verify' | 'address-remove'

/** How long a node may take, in milliseconds. */
const timeout = 40_000

/** The texts for refusals, by their reason or else their code. */
const problems: Record<string, string> = {
  unauthenticated: 'Your sign-in has expired or is not valid',
  suspended: 'Your account is suspended',
  rate_limited: 'Too many attempts. Wait a moment and try again.',
  recovery_code: 'This recovery code is incomplete, or is no longer valid.',
  mailed_code: 'This code is wrong or has expired. After five wrong tries, ask for a new one.',
  single_sign_on: 'This account uses single sign-on.',
  no_email: 'Email is not available here.',
  address: 'This address cannot receive email. Check it.',
  conflict: 'Another account has this address.',
  too_many: 'You have asked for too many codes. Try again in a few hours.',
}

/** Returns a node's answer. An error's message is for the user. */
export async function ask<Answer>(action: Action, body: object): Promise<Answer> {
  const init = { method: 'POST', body: JSON.stringify({ ...body, language }), signal: AbortSignal.timeout(timeout) }
  const send = (origin: string) => fetch(`${origin}/v1/sign-in/${action}`, init)
  // A second node would make a second code, send a second email or count a second try.
  const request = action === 'recover' ? askAnyNode(location.origin, send) : send(sessionOrigin ?? location.origin)
  const response = await request.catch(() => undefined)
  const answer = await response?.json().catch(() => undefined)
  if (response?.ok && answer) return answer
  throw new Error(say(problems[answer?.reason] ?? problems[answer?.code] ?? 'The server is not available. Try again.'))
}

/** A recovery code, with the means to keep it. */
export function ShownCode({ code }: { code: string }): ReactNode {
  const [copied, setCopied] = useState(false)
  const file = `data:text/plain;charset=utf-8,${encodeURIComponent(`${say('Recovery code for {}', pageUrl)}\n\n${code}\n`)}`
  return (
    <>
      <p className="starling-hint">
        {say('Keep it outside this browser, for example in a password manager. It signs in as you, so show it to nobody. It is shown only now.')}
      </p>
      <code className="recovery-code" dir="ltr" style={{ padding: 12, border: '1px solid var(--starling-border)', wordBreak: 'break-all', userSelect: 'all' }}>
        {code}
      </code>
      <div className="starling-inline">
        <button type="button" className="starling-button" data-variant="quiet" onClick={() => copyText(code).then(setCopied)}>
          {say(copied ? 'Copied' : 'Copy')}
        </button>
        <a className="starling-button" data-variant="quiet" style={{ textDecoration: 'none' }} href={file} download={`recovery-code-${location.hostname}.txt`}>
          {say('Download')}
        </a>
      </div>
    </>
  )
}

/** Returns a form's onSubmit. */
export const submitting = (send: (values: FormData) => unknown) => (event: { preventDefault(): void; currentTarget: HTMLFormElement }) => {
  event.preventDefault()
  send(new FormData(event.currentTarget))
}

const fields = {
  recovery: { label: 'Recovery code', autoComplete: 'off', maxLength: 1000 },
  address: { label: 'Email address', autoComplete: 'email', maxLength: 254, type: 'email' },
  code: { label: 'Code from the email', autoComplete: 'one-time-code', maxLength: 64 },
}

/** The one input of a form. Its name is that of its kind. */
export function Field({ name, value }: { name: keyof typeof fields; value?: string }): ReactNode {
  const { label, ...attributes } = fields[name]
  const [focus] = useState(() => (input: HTMLInputElement | null) => input?.focus())
  return (
    <label className="starling-labelled" style={{ textAlign: 'start' }}>
      {say(label)}
      <input
        {...attributes}
        ref={focus}
        name={name}
        defaultValue={value}
        className="starling-input"
        dir="ltr"
        required
        data-autofocus
        autoCapitalize="none"
        spellCheck={false}
      />
    </label>
  )
}
