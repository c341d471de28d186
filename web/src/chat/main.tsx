// The web chat is the React kit's Chat, on preact/compat, with sign-in by link, notifications and a service worker.
import { effect, signal } from '@preact/signals'
import { type Options, open } from '@starling-im/client'
import { openCache } from '@starling-im/client/cache'
import { isSuspension } from '@starling-im/react'
import { render } from 'preact'
import type { ReactElement } from 'react'
import { localStore } from '../storage'
import { theme } from '../theme'
import {
  type Account,
  cacheOptions,
  credentialsOf,
  displacedUser,
  eraseMessages,
  isVerified,
  onConnectError,
  remember,
  replaceUser,
  savedAccount,
  signIn,
  signOut,
  verify,
  withSavedSecret,
} from './account'
import { keepDestination, restoreDestination } from './address'
import { App } from './app'
import { unsubscribe } from './notifications'
import { forgetNonce, invitationOf, invitedUser, signInId } from './secret'
import { connectOptions } from './servers'
import { SignIn } from './signin'
import { loadWords } from './words'
import { installWorker } from './worker'
import './style.css'

const show = (page: ReactElement) => render(page, document.getElementById('page')!)
const root = document.documentElement

const clearFragment = () => history.replaceState(null, '', location.pathname + location.search)

async function maySwitchTo(user: string, app?: string): Promise<boolean> {
  const from = displacedUser(user, app)
  if (!from) return true
  const { ConfirmSwitch } = await import('./invitation')
  return new Promise((resolve) => show(<ConfirmSwitch from={from} to={user} onAnswer={resolve} />))
}

/** Waits until the user has accepted the invitation in the address, unless this device has done so before. */
async function acceptInvitation(): Promise<Account | undefined> {
  const [invitation, own] = [invitationOf(location.hash), signInId(savedAccount()?.secret)]
  if (!invitation) return
  if (own && own === signInId(invitation.code)) return void clearFragment()
  if (!(await maySwitchTo(invitedUser(invitation.code)))) return void clearFragment()
  const { Invitation } = await import('./invitation')
  return new Promise<Account>((resolve) => show(<Invitation {...invitation} onAccepted={resolve} />)).finally(clearFragment)
}

async function start(): Promise<void> {
  const invited = await acceptInvitation()
  const linked = invited ?? credentialsOf(location.hash)
  const known = linked ?? savedAccount()
  if (!known) {
    keepDestination()
    return show(<SignIn state="signed-out" />)
  }
  show(<SignIn state="connecting" />)
  const options = { ...(await connectOptions(known.token)), onConnectError }
  if (!linked && !savedAccount()) return show(<SignIn state="signed-out" />) // another tab has signed out meanwhile
  const account = isVerified(known) ? known : await verify(known, options).then(withSavedSecret).finally(clearFragment)
  if (linked && !invited && !(await maySwitchTo(account.user, account.app))) return start()
  if (linked) await replaceUser(account)
  const onRefused = async (error: unknown) => {
    // Drafts and unsent messages wait for the user's next sign-in.
    await Promise.all([eraseMessages(account, true), eraseMessages(account, false)])
    refuse(error, () => signOutRefused(account, options))
  }
  const getToken = signIn(account, !!invited)
  if (invited) {
    remember(!!invited.stay, false)
    forgetNonce()
  }
  restoreDestination()
  show(<App account={account} options={{ ...options, getToken }} onRefused={onRefused} />)
}

/** Only a client can delete the unsent messages and end the notifications, so it opens one, which need not connect. */
async function signOutRefused(account: Account, options: Options): Promise<void> {
  const client = await open({ ...options, app: account.app, user: account.user, getToken: () => account.token })
  await openCache(client, cacheOptions(true)).clear().catch(console.warn)
  await unsubscribe(client).catch(console.warn)
  await signOut(account)
}

const causedBySuspension = (error: unknown): boolean => isSuspension(error) || (error instanceof Error && causedBySuspension(error.cause))

/** A node's reason is written for operators, so it goes to the console. */
function refuse(error: unknown, onSignOut?: () => void): void {
  console.warn(error)
  keepDestination()
  show(<SignIn state={causedBySuspension(error) ? 'suspended' : 'refused'} onSignOut={onSignOut} />)
}

// Release 0.2.0 stored the choices of the emoji picker under other keys.
for (const [old, key] of Object.entries({ emoji: 'starling.emoji', 'skin tone': 'starling.skin-tone' })) {
  const value = localStore.getItem(old)
  if (value && localStore.getItem(key) === null) localStore.setItem(key, value)
}

const systemDark = matchMedia('(prefers-color-scheme: dark)')
const prefersDark = signal(systemDark.matches)
systemDark.addEventListener('change', ({ matches }) => (prefersDark.value = matches))
effect(() => {
  root.dataset.starlingTheme = theme.value !== 'system' ? theme.value : prefersDark.value ? 'dark' : 'light'
  document.querySelector('meta[name=theme-color]')!.setAttribute('content', getComputedStyle(document.body).backgroundColor)
})
root.dir = /^(ar|ckb|dv|fa|he|ps|sd|ug|ur|yi)\b/.test(navigator.language) ? 'rtl' : 'ltr'
addEventListener('hashchange', () => (credentialsOf(location.hash) ?? invitationOf(location.hash)) && location.reload())
loadWords()
  .then(start)
  .catch(refuse)
  .then(() => navigator.serviceWorker && installWorker())
  .catch(console.warn)
