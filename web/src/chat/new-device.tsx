// What all ways of signing this browser in share.
import type { ReactNode } from 'react'
import { isOpaque } from '../../../sdk/react/src/core/names'
import { localStore } from '../storage'
import type { Account } from './account'
import { nonceKey } from './secret'
import { say } from './words'

const browsers = { Edge: /Edg/, Firefox: /Firefox|FxiOS/, Chrome: /Chrome|CriOS/, Safari: /Safari/ }
const systems = { iPhone: /iPhone/, iPad: /iPad/, Android: /Android/, Windows: /Windows/, Mac: /Mac/, ChromeOS: /CrOS/, Linux: /Linux/ }
const deviceName = () =>
  [browsers, systems].flatMap((names) => Object.entries(names).find(([, pattern]) => pattern.test(navigator.userAgent))?.[0] ?? []).join(', ')

/** Describes this browser to a node. The stored nonce lets this browser, and no other, try again after a lost response. */
export function newDevice(): { nonce: string; device: string } {
  const nonce = localStore.getItem(nonceKey) || crypto.getRandomValues(new BigUint64Array(3)).join('-')
  localStore.setItem(nonceKey, nonce)
  return { nonce, device: deviceName() }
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
