import { signal } from '@preact/signals'
import type { Methods } from './schema'
import { t } from './words'

export interface Session {
  name: string
  role: 'operator' | 'app'
  access: 'admin' | 'moderator' | 'read-only'
  /** What a limited role may call. */
  methods: string[] | null
  app?: string
  expires: string
}

/** The signed-in user: undefined until the node has answered, and null if there is none. */
export const session = signal<Session | null | undefined>(undefined)

/** Why there is no session, if the user did not simply sign out. */
export const signInProblem = signal('')

export const isOperator = () => session.value?.role === 'operator'

/** The method behind a control, or 'nothing' if it only changes the view. */
export type Needs = keyof Methods | 'nothing'

/** Reports whether to offer a control. One that does not say what it needs is for administrators. */
export const may = (needs?: Needs) => needs === 'nothing' || !session.value?.methods || session.value.methods.includes(needs ?? '')

/** A failed request. The status is 0 if the node did not answer. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message)
  }
}

/** In milliseconds. It is longer than any deadline of the node, whose errors say more. */
const timeout = 45_000

async function request<T>(method: string, url: string, body?: object, headers: Record<string, string> = {}): Promise<T> {
  const response = await fetch(url, {
    method,
    headers: { 'Starling-Console': '1', 'Content-Type': 'application/json', ...headers },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(timeout),
  }).catch(() => {
    throw new ApiError(0, 'unavailable', t('The node does not respond. Check your connection, or open the console of another node.'))
  })
  const json = await response.json().catch(() => undefined)
  if (response.ok && json) return json
  throw new ApiError(response.status, json?.code ?? '', json?.message ?? t('The server sent an unexpected response (HTTP {0}).', response.status))
}

/**
 * Calls an API method. With inApp, an operator calls it as that app's backend would.
 *
 * Tabs share one cookie, so each call names the app that this tab shows, and the node refuses it for another.
 */
export async function call<M extends keyof Methods>(method: M, args: Methods[M]['request'], inApp?: string): Promise<Methods[M]['response']> {
  const caller = session.peek()
  const app = inApp || caller?.app
  try {
    return await request('POST', `api/starling.api.v1.${method}`, args, app ? { 'Starling-App': encodeURIComponent(app) } : undefined)
  } catch (error) {
    const { status } = error as ApiError
    if (status === 401 && session.peek() === caller) endSession(t('Your session has ended. Sign in again.'))
    if (status === 409 && session.peek() === caller) await resume() // it is the answer to a call for another app
    throw error
  }
}

const maxConcurrentCalls = 6

/** Makes a call for each item, a few at a time, and returns the errors by item. */
export async function callEach<T>(items: T[], run: (item: T) => Promise<unknown>): Promise<Map<T, Error>> {
  const failures = new Map<T, Error>()
  const queue = items.values()
  const work = async () => {
    for (const item of queue) await run(item).catch((error: Error) => failures.set(item, error))
  }
  await Promise.all(Array.from({ length: maxConcurrentCalls }, work))
  return failures
}

let expiry = 0

function startSession(started: Session) {
  clearTimeout(expiry)
  signInProblem.value = ''
  session.value = started
  // The node decides: this browser's clock may be wrong.
  const left = Date.parse(started.expires) - Date.now()
  expiry = setTimeout(resume, Math.min(Math.max(left + 1000, 10_000), 2 ** 31 - 1))
}

function endSession(problem: string) {
  clearTimeout(expiry)
  signInProblem.value = problem
  session.value = null
}

/** Asks the node whether this browser has a session. */
export async function resume() {
  const before = session.peek()
  try {
    const now = await request<Session>('GET', 'session')
    const isSame = JSON.stringify(before) === JSON.stringify(now)
    startSession(before && isSame ? before : now)
    if (before && before.app !== now.app) signInProblem.value = t('Another tab has signed in, which replaced the session of this tab.')
  } catch (error) {
    const { status, message } = error as ApiError
    if (status === 401) endSession(before ? t('Your session has ended. Sign in again.') : '')
    else if (before) startSession(before)
    else endSession(message)
  }
}

/** Exchanges the code of a sign-in link for a session. */
export async function signIn(code: string) {
  try {
    startSession(await request<Session>('POST', 'session', { code }))
  } catch (error) {
    const { status, message } = error as ApiError
    await resume() // a link that is opened twice leaves its first session intact
    signInProblem.value = status === 401 ? t('This sign-in link has expired or was already used. Create a new one.') : message
  }
}

export async function signOut() {
  try {
    await request('DELETE', 'session')
    endSession('')
  } catch (error) {
    await resume() // the node may have removed the cookie without revoking the session
    signInProblem.value = t('Signing out was not confirmed: {0}', (error as Error).message)
  }
}
