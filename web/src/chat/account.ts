// The sign-in of this tab is in sessionStorage. If the user stays signed in, localStorage has a copy for other tabs.
import { signal } from '@preact/signals'
import { type Options, type Storage as KeyValueStorage, StarlingError, connect, fetchToken } from '@starling-im/client'
import { type CacheOptions, clearCache } from '@starling-im/client/cache'
import { clearDrafts } from '@starling-im/react'
import { localStore, sessionStore } from '../storage'
import { endSecret, exchangeSecret } from './secret'

export interface Credentials {
  token: string
  /** Returns a new token for a POST request. */
  tokenUrl?: string
  /** The device secret, which a node exchanges for tokens. */
  secret?: string
}

export interface Account extends Credentials {
  app: string
  user: string
  /** The user chose to stay signed in. Notifications also keep the token, but no messages. */
  stay?: boolean
  /** The user has turned notifications on in this browser. */
  notify?: boolean
  /** The user's last known display name. */
  name?: string
}

type Saved = Credentials & Partial<Account>

/** The cache of a tab is small, because it shares the quota of sessionStorage with the drafts. */
const tabCacheLimits = { maxRooms: 20, maxMessages: 60 }
/** The most visited rooms that are remembered. */
const maxVisited = 50
/** The time that a stored token must have left to stand in for a new one, in milliseconds. */
const minTokenLife = 60_000

function parse(text: string | null): unknown {
  try {
    return JSON.parse(text ?? '')
  } catch {
    return undefined
  }
}

/** Earlier releases read and write only the token, so the account counts only if it has the same one. */
function slot(store: typeof localStore, suffix: string) {
  return {
    read(): Saved | undefined {
      const token = store.getItem(`token${suffix}`)
      const account = parse(store.getItem(`account${suffix}`)) as Account | undefined
      return !token ? undefined : account?.token === token ? account : { token }
    },
    write(account?: Account): void {
      store.setItem(`account${suffix}`, JSON.stringify(account) ?? '')
      store.setItem(`token${suffix}`, account?.token ?? '')
    },
  }
}

const inTab = slot(sessionStore, '')
const onDevice = slot(localStore, `:${location.pathname}`) // the chats of several apps can share an origin
const signOuts = new BroadcastChannel(`sign-out:${location.pathname}`)

// Handles a sign-out in another tab while this page starts. `signIn` replaces the handler.
signOuts.onmessage = ({ data }) => sameUser(data, inTab.read()) && inTab.write()

export const isVerified = (saved: Saved | undefined): saved is Account => !!saved?.app && !!saved.user
const sameUser = (a: Partial<Account> | undefined, b: Partial<Account> | undefined) => !!a?.user && a.user === b?.user && a.app === b.app

/** Returns the saved sign-in. The device's copy may have a newer token from another tab. */
export function savedAccount(): Saved | undefined {
  const [own, shared] = [inTab.read(), onDevice.read()]
  return !own || sameUser(own, shared) ? shared : { ...own, stay: false, notify: false }
}

/** Whether the user has chosen to stay signed in. */
export const staying = signal(false)
/** Counts the changes of that choice. */
export let stayChanges = 0
staying.subscribe(() => void stayChanges++)
/** Whether the user has turned notifications on. */
export const notifying = signal(false)

/** Returns the credentials in the fragment of a link, which browsers send to no server. */
export function credentialsOf(hash: string): Credentials | undefined {
  const params = new URLSearchParams(hash.slice(1))
  const token = params.get('token')?.trim()
  return token ? { token, tokenUrl: params.get('token_url') ?? undefined } : undefined
}

/** The token in use, if the page has no way to renew it. */
let fixed: { token: string; revoked?: boolean } | undefined

/** For 30 seconds after a revocation, nodes ask clients to retry with a new token. A page that can get none need not wait. */
export function onConnectError({ reason }: StarlingError): void {
  if (fixed && reason === 'sessions_ended') fixed.revoked = true
}

function unlessRevoked(token: string): string {
  if (fixed?.token !== token) fixed = { token }
  if (fixed.revoked) throw new StarlingError('unauthenticated', 'the token was revoked', { retryable: false })
  return token
}

/**
 * Returns a `getToken` that starts with the given token unless it has expired, and later asks the token URL if there is one.
 * With a device secret it asks first unless the token is `fresh`, because a stored token's key may have been rotated.
 */
function tokenSource(current: () => Credentials, onRenewed: (token: string) => void, fresh = false): () => Promise<string> {
  let used = false
  return async () => {
    const { token, tokenUrl, secret } = current()
    if (!secret && !tokenUrl) return unlessRevoked(token)
    const renew = (used || hasExpired(token)) && tokenUrl
    const exchange = (used || !fresh) && secret
    used = true
    const keepToken = (error: StarlingError) => (error.retryable && !hasExpired(token, minTokenLife) ? token : Promise.reject(error))
    const request = exchange ? exchangeSecret(exchange).catch(keepToken) : renew && fetchToken(renew, { method: 'POST' })
    if (!request) return token
    const renewed = (await request).trim()
    if (isToken(renewed)) onRenewed(renewed)
    return renewed
  }
}

function hasExpired(token: string, after = 0): boolean {
  try {
    return JSON.parse(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/'))).exp * 1000 < Date.now() + after
  } catch {
    return false // the node decides
  }
}

const isToken = (text: string) => /^[\w-]+\.[\w-]+\.[\w-]+$/.test(text)

/** Asks a node whose token it is. Until then a link changes nothing on the device, and opens nobody's cache. */
export async function verify({ token, tokenUrl }: Credentials, options: Options): Promise<Account> {
  if (!isToken(token)) throw new Error('invalid token: must be a JWT')
  if (tokenUrl && !['https:', location.protocol].includes(new URL(tokenUrl).protocol)) throw new Error('invalid token_url: must be an https URL')
  const noOutbox = { all: async () => [], put: async () => {}, delete: async () => {} }
  const client = await connect({
    ...options,
    store: noOutbox,
    getToken: tokenSource(
      () => ({ token, tokenUrl }),
      (renewed) => (token = renewed),
    ),
  })
  client.close()
  return { token, tokenUrl, app: client.app, user: client.user }
}

function save(account: Account): void {
  const shared = onDevice.read()
  inTab.write(account)
  if (sameUser(account, shared)) onDevice.write({ ...account, stay: shared?.stay, notify: shared?.notify })
}

/** Stores the display name, for the views that have no connection. */
export function saveName(name: string): void {
  const account = inTab.read() && savedAccount()
  if (isVerified(account) && account.name !== name) save({ ...account, name })
}

/** Returns another user who would lose a device secret if this one signed in. */
export const displacedUser = (user: string, app?: string): Saved | undefined =>
  [inTab.read(), onDevice.read()].find((saved) => saved?.secret && !sameUser(saved, { user, app: app ?? saved.app }))

/** Adds the user's saved secret to the account of a token link, unless that secret has ended. */
export async function withSavedSecret(account: Account): Promise<Account> {
  const secret = [onDevice.read(), inTab.read()].find((saved) => sameUser(saved, account))?.secret
  const usable = secret && (await exchangeSecret(secret).catch((error: StarlingError) => error.retryable))
  return usable ? { ...account, secret } : account
}

/** Removes what another user has left in this tab or on the device. Call it when a link has been verified. */
export async function replaceUser(next: Account): Promise<void> {
  const [own, shared] = [inTab.read(), onDevice.read()]
  // These secrets are about to be overwritten.
  for (const secret of new Set([own?.secret, shared?.secret])) if (secret && secret !== next.secret) void endSecret(secret)
  if (isVerified(own) && !sameUser(own, next)) await erase(own, false)
  if (!isVerified(shared) || sameUser(shared, next)) return
  onDevice.write()
  await erase(shared, true)
}

/** Makes an account that of this tab, and returns its `getToken`. Call it once. `fresh`: a node has just issued its token. */
export function signIn(account: Account, fresh: boolean): () => Promise<string> {
  save(account)
  const sync = () => {
    const saved = savedAccount()
    staying.value = !!saved?.stay
    notifying.value = !!saved?.notify
  }
  sync()
  addEventListener('storage', sync)
  signOuts.onmessage = ({ data }) => sameUser(data, account) && leave(account)
  const current = () => ({ ...account, ...(sameUser(account, savedAccount()) && savedAccount()) })
  return tokenSource(current, (token) => inTab.read() && save({ ...current(), token }), fresh)
}

/** Keeps the sign-in on the device if the user stays signed in or has notifications, whose click opens a new tab. */
export function remember(stay: boolean, notifications: boolean): void {
  const [account, shared] = [savedAccount(), onDevice.read()]
  if (!isVerified(account)) return
  if (stay || notifications) {
    if (isVerified(shared) && !sameUser(account, shared)) void erase(shared, true)
    onDevice.write({ ...account, stay, notify: notifications })
  } else if (!isVerified(shared) || sameUser(account, shared)) {
    inTab.write(account)
    onDevice.write()
  }
  if (account.stay && !stay) void eraseMessages(account, true)
  if (!!account.stay !== stay) moveDrafts(draftStorage(!stay), draftStorage(stay))
  staying.value = stay
  notifying.value = notifications
}

/** Signs the user out in all tabs, and reloads. The caller deletes the unsent messages. */
export async function signOut(account: Account): Promise<void> {
  if (sameUser(account, onDevice.read())) onDevice.write()
  localStore.setItem(visitedKey(account), '[]')
  signOuts.postMessage({ app: account.app, user: account.user })
  await erase(account, true)
  await leave(account)
}

async function leave(account: Account): Promise<void> {
  inTab.write()
  // This tab may have created a new cache while it was starting. Keep it if the user has signed in again since.
  if (!sameUser(account, onDevice.read())) await eraseMessages(account, true)
  await erase(account, false)
  if (account.secret) await endSecret(account.secret)
  location.replace(location.pathname)
}

const tabStorage: KeyValueStorage = {
  getAllKeys: () => Object.keys(sessionStorage),
  getItem: (key) => sessionStorage.getItem(key),
  setItem: (key, value) => sessionStorage.setItem(key, value),
  removeItem: (key) => sessionStorage.removeItem(key),
}

/** Messages outlive the tab only if the user stays signed in. */
export const cacheOptions = (stay: boolean): CacheOptions => ({ cluster: location.origin, ...(!stay && { storage: tabStorage, ...tabCacheLimits }) })

export function draftStorage(stay: boolean): Storage | null {
  try {
    return stay ? localStorage : sessionStorage
  } catch {
    return null // the browser forbids storage
  }
}

function moveDrafts(from: Storage | null, to: Storage | null): void {
  for (const [key, value] of Object.entries(from ?? {})) {
    if (!key.startsWith('starling.draft.')) continue
    to?.setItem(key, value)
    from?.removeItem(key)
  }
}

/** Deletes the received messages that the device or the tab has stored. */
export const eraseMessages = ({ app, user }: Account, stay: boolean): Promise<void> => clearCache({ ...cacheOptions(stay), app, user }).catch(console.warn)

async function erase(account: Account, stay: boolean): Promise<void> {
  const drafts = draftStorage(stay)
  if (drafts) clearDrafts(drafts)
  await eraseMessages(account, stay)
}

const visitedKey = ({ app, user }: Pick<Account, 'app' | 'user'>) => `visited:${JSON.stringify([app, user])}`

/** Adds a room to those that a user has visited in this browser, and returns them. Public rooms are in no inbox until they are read. */
export function visit(account: Pick<Account, 'app' | 'user'>, room: string): string[] {
  // Release 0.2.0 had one list for all users. The first to sign in takes it over.
  const stored = [visitedKey(account), 'visited'].flatMap((key) => parse(localStore.getItem(key))).filter((other) => typeof other === 'string')
  localStore.setItem('visited', '[]')
  const rooms = [...new Set([room, ...stored])].filter(Boolean).slice(0, maxVisited)
  localStore.setItem(visitedKey(account), JSON.stringify(rooms))
  return rooms
}
