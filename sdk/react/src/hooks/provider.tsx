import { type Client, type ClientState, connect, type Options, open as openClient, StarlingError } from '@starling-im/client'
import { onSignOut, signOut } from '@starling-im/client/account'
import { type CacheOptions, type MessageCache, openCache } from '@starling-im/client/cache'
import { createContext, type ReactNode, useContext, useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react'
import { caches } from '../core/cache.js'
import { wantsEarly } from '../core/early.js'
import { unsentOf } from '../core/unsent.js'

/** The provider's own connection. It takes the options of `connect`. */
interface ConnectProps extends Omit<Options, 'signal'> {
  /** The user whom `getToken` signs in. When it changes, the provider closes the client and connects again. */
  user?: string
  /** The user's app. With it, the client exists before a node has answered, and queues messages. */
  app?: string
  /** Keeps conversations and messages on the device. With `app`, they are shown without a network. */
  cache?: CacheOptions
  client?: never
}

interface ClientProps {
  /** A client that you connect and close yourself, or undefined while there is none. */
  client: Client | undefined
  /** Called by the retry button after the client has closed. Connect a new one. */
  onRetry?(): void
  /** The client's cache, from `openCache`. Pass it together with the client. */
  cache?: MessageCache
}

/** The props of `StarlingProvider`: either the options of `connect` with `user`, or your own `client`. */
export type StarlingProviderProps = (ConnectProps | ClientProps) & {
  /** The presence that others see. Default: `online`. With `null`, the provider reports none, and replaces its earlier report with `offline`. */
  presence?: 'online' | 'away' | 'offline' | null
  /** Shows messages before their commit, as early copies. Default: true. A change applies to the rooms that are opened later. */
  early?: boolean
  /** Called in each tab after the user has signed out in one of them, and their data is deleted. */
  onSignedOut?(): void
  /** The part of your app that uses the hooks and components. It is rendered before the client has connected. */
  children?: ReactNode
}

interface Session {
  /** Differs between users. Components use it to reset their state. */
  identity: string
  client?: Client
  /** Why the last attempt to connect failed, or why the client has closed. */
  error?: Error
  /** There will be no further attempt. */
  failed?: boolean
  /** Replaces the client with a new one. */
  retry?(): void
  signedOut?: boolean
  /** The first of the provider's `servers`. */
  server?: string
}

interface OwnedSession extends Session {
  /**
   * Names the user in stored data. Unlike `identity`, it does not depend on the device or, with `app`, on the servers.
   * It is undefined while the application passes no client, because the user is then unknown.
   */
  owner: string | undefined
  /** Deletes what the components have stored, with one function for each storage. */
  signOutCleanup: Map<unknown, () => void>
}

const SessionContext = createContext<OwnedSession | undefined>(undefined)

/** Connects to Starling, and gives the client to the hooks and components below it. It connects only after mounting, never on a server. */
export function StarlingProvider({ children, presence = 'online', early = true, onSignedOut, ...props }: StarlingProviderProps): ReactNode {
  const own = useOwnSession('client' in props ? undefined : props)
  const given = useGivenSession(props.client, 'onRetry' in props ? props.onRetry : undefined)
  // Children start their stores before an effect of the provider would run.
  if (props.client && props.cache) caches.set(props.client, props.cache)
  const owner =
    'client' in props ? props.client && given.identity : JSON.stringify([props.app ?? props.guestOf ?? props.servers, props.user])
  const session = useUntilSignOut(own ?? given, owner, onSignedOut)
  const { client } = session
  if (client) wantsEarly.set(client, early)
  const reportedTo = useRef<Client>(undefined)
  useEffect(() => {
    if (presence || client === reportedTo.current) client?.setPresence(presence ?? 'offline')
    reportedTo.current = presence ? client : undefined
  }, [client, presence])
  return <SessionContext.Provider value={session}>{children}</SessionContext.Provider>
}

/** Closes the client, and deletes its cache and unsent messages. */
const erase = (client: Client) => caches.get(client)?.clear() ?? signOut(client)

/** Returns the session, and after a sign-out in any tab one without a client, so that nothing of the user stays on the screen. */
function useUntilSignOut(session: Session, owner: string | undefined, onSignedOut?: () => void): OwnedSession {
  const { client } = session
  const [signOutCleanup] = useState(() => new Map<unknown, () => void>())
  const [ended, setEnded] = useState<Client>()
  const latest = useRef(onSignedOut)
  useEffect(() => {
    latest.current = onSignedOut
  })
  useEffect(() => {
    if (!client) return
    return onSignOut(client, async () => {
      setEnded(client)
      for (const cleanup of signOutCleanup.values()) cleanup()
      await erase(client).catch(console.warn)
      latest.current?.()
    })
  }, [client, signOutCleanup])
  const signedOut = !!client && ended === client
  return useMemo(() => {
    if (!signedOut) return { ...session, owner, signOutCleanup }
    return { identity: 'signed out', owner: undefined, failed: true, retry: session.retry, signedOut, signOutCleanup }
  }, [session, owner, signedOut, signOutCleanup])
}

/** Returns a function that ends the user's session in all tabs, and deletes their cache, drafts and unsent messages. */
export function useSignOut(): () => Promise<void> {
  const client = useClient()
  return useMemo(() => async () => erase(connected(client)), [client])
}

function useGivenSession(client: Client | undefined, retry?: () => void): Session {
  const [ended, setEnded] = useState<{ client: Client; error: Error }>()
  useEffect(() => {
    if (!client) return
    unsentOf(client)
    return client.on('end', (error) => setEnded({ client, error }))
  }, [client])
  const error = ended?.client === client ? ended?.error : undefined
  return useMemo(() => ({ identity: JSON.stringify([client?.app, client?.user]), client, error, retry }), [client, error, retry])
}

function useOwnSession(props: ConnectProps | undefined): Session | undefined {
  if (props?.getToken && !props.user) {
    throw new StarlingError(
      'bad_request',
      `invalid user ${JSON.stringify(props.user)}: StarlingProvider needs the user whom getToken signs in`,
    )
  }
  const identity =
    props &&
    JSON.stringify([[props.servers].flat(), props.user, props.guestOf, props.device, !props.getToken, props.app, props.cache?.cluster])
  const [session, setSession] = useState<Session>()
  const [attempt, setAttempt] = useState(0)
  const connecting = useMemo(() => (identity ? { identity } : undefined), [identity])
  const latest = useRef(props)
  useEffect(() => {
    latest.current = props
  })
  useEffect(() => {
    if (!identity || !latest.current) return
    let options = latest.current
    let open = true
    // After a change of user, `latest` has the next user's callbacks, which this client must not call.
    const current = () => {
      if (open && latest.current) options = latest.current
      return options
    }
    const retry = () => setAttempt(attempt + 1)
    const close = openSession(current, (change) => setSession((old) => ({ ...old, ...change, identity, retry })))
    return () => {
      open = false
      close()
      setSession(undefined)
    }
  }, [identity, attempt])
  return session?.identity === identity ? session : connecting
}

/** Connects, and reports each change until the returned function is called. */
function openSession(props: () => ConnectProps, onChange: (change: Partial<Session>) => void): () => void {
  const stop = new AbortController()
  const report = (change: Partial<Session>) => stop.signal.aborted || onChange(change)
  const { user, app, cache, getToken, ...rest } = props()
  const options: Options = {
    ...rest,
    signal: stop.signal,
    getToken: getToken && (() => (props().getToken ?? getToken)()),
    onConnectError(error) {
      report({ error })
      props().onConnectError?.(error)
    },
  }
  const connecting = app && user && getToken ? openClient({ ...options, getToken, app, user }) : connect(options)
  const close = () => void connecting.then((client) => client.close()).catch(() => {})
  connecting
    .then((client) => {
      if (stop.signal.aborted) return
      if (getToken && client.user !== user) {
        throw new StarlingError('bad_request', `getToken signed in ${JSON.stringify(client.user)}, but the user is ${JSON.stringify(user)}`)
      }
      if (cache) caches.set(client, openCache(client, cache))
      unsentOf(client)
      client.on('state', (state) => state === 'connected' && report({ error: undefined }))
      client.on('end', (error) => report({ error }))
      report({ client, error: undefined, server: [options.servers].flat()[0] })
    })
    .catch((error: Error) => {
      close()
      report({ error, failed: true })
    })
  return () => {
    stop.abort()
    close()
  }
}

export function useSession(): OwnedSession {
  const session = useContext(SessionContext)
  if (!session) throw new Error('Starling hooks and components must be inside a StarlingProvider')
  return session
}

/** Returns the client. Without the provider's `app`, it is undefined until the first connection. */
export function useClient(): Client | undefined {
  return useSession().client
}

/** Returns the provider's cache, if it has one. Its `clear` signs the user out, like `useSignOut`. */
export function useCache(): MessageCache | undefined {
  const client = useClient()
  return client && caches.get(client)
}

/** Returns the client for an action, which cannot wait for the first connection. */
export function connected(client: Client | undefined): Client {
  if (!client) throw new StarlingError('unavailable', 'not connected yet: wait until useClient returns a client', { retryable: true })
  return client
}

/** The result of `useConnection`. */
export interface Connection {
  /** While it is `connecting`, the client retries by itself. When it is `closed`, it has given up. */
  state: ClientState
  /** Why the last attempt to connect failed, or why the client has closed. */
  error?: Error
  /** Connects again. It is set while the state is `closed`; with your own `client`, it is the provider's `onRetry`. */
  retry?(): void
  /** Set if the state is `closed` because the user has signed out, or is suspended from the app. */
  reason?: 'signedOut' | 'suspended'
}

/** Whether an error says that the user is suspended from the app. It shares its code with other refusals. */
export const isSuspension = (error: unknown): boolean => {
  if (!(error instanceof StarlingError)) return false
  if (error.reason) return error.reason === 'suspended'
  // Nodes and clients up to 0.4.0 give no reason.
  return error.code === 'forbidden' && error.message.endsWith('the user is suspended from this app')
}

/** Returns the state of the connection. */
export function useConnection(): Connection {
  const { client, error, failed, retry, signedOut } = useSession()
  const subscribe = useMemo(() => (notify: () => void) => client?.on('state', notify) ?? (() => {}), [client])
  const read = () => client?.state ?? (failed ? 'closed' : 'connecting')
  const state = useSyncExternalStore(subscribe, read, read)
  const reason = signedOut ? 'signedOut' : isSuspension(error) && 'suspended'
  return { state, error, ...(state === 'closed' && { retry, ...(reason && { reason }) }) }
}
