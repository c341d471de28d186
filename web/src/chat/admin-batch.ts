// The requests with which administrators invite. A batch outlives its dialog, so that closing that by
// mistake neither drops people nor loses their links.
import { useSyncExternalStore } from 'react'
import { language } from '../language'
import { savedAccount } from './account'
import { pageUrl } from './address'
import { say } from './admin-words'
import { post } from './secret'

/** The body of an invitation: a new person, or with `renew` the ID of one who has yet to accept. */
export interface Invitee {
  name: string
  email?: string
  renew?: string
  /** Makes a new person an external user, who gets the channels. */
  external?: boolean
  channels?: string[]
}

export interface ListedPerson extends Invitee {
  line: number
  guessed?: boolean
  maybe_title?: boolean
  doubtful_address?: boolean
  /** Set if the list says that this is no active member. */
  status?: string
}

/** The numbers of the columns to take, from 1. */
export type Columns = Partial<Record<'name' | 'first_name' | 'last_name' | 'email' | 'status', number>>

export interface Table {
  columns: { heading?: string; example?: string }[]
  taken: Columns
  /** The table has addresses, but does not say which are the people's own. */
  needs_email?: boolean
}

export interface Skipped {
  line: number
  text: string
  reason: string
}

export interface ParsedList {
  people: ListedPerson[]
  skipped: Skipped[]
  table?: Table
  /** Whether the app sends mail. */
  email: boolean
}

export interface Row {
  invitee: Invitee
  /** It makes a retry find the same person. */
  nonce: string
  /** The node's status, or 'waiting', or 'failed' with a problem. */
  status: string
  problem?: string
  link?: string
}

export interface Batch {
  rows: Row[]
  skipped: Skipped[]
  running: boolean
}

const maxConcurrentRequests = 3
/** A node limits the rate of a device's requests, so a long list waits. */
const retryDelay = 3000
const maxAttempts = 20

const problems: Record<number, string> = {
  401: 'Your sign-in has expired or is not valid',
  403: 'This is reserved for the operator of the server, or you are no longer an administrator.',
  404: 'This person or public channel no longer exists.',
  429: 'Too many attempts. Wait a moment and try again.',
}

/** An error's message is for the user. `invalid` is the one for a bad request. */
async function request<T>(action: 'invite' | 'read-list', body: object, invalid: string): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const response = await post(action, { ...body, secret: savedAccount()?.secret }).catch(() => undefined)
    const answer = await response?.json().catch(() => undefined)
    if (response?.ok && answer) return answer
    if (answer?.code === 'rate_limited' && attempt < maxAttempts) {
      await new Promise((resolve) => setTimeout(resolve, retryDelay))
      continue
    }
    console.warn(answer)
    const byCode: Record<string, string> = {
      bad_request: invalid,
      too_many: 'You have reached the limit of invitations. Try again tomorrow.',
      conflict: 'The operator of the server must first complete its upgrade.',
    }
    throw new Error(say(byCode[answer?.code] ?? problems[response?.status ?? 0] ?? 'The server is not available. Try again.'))
  }
}

export const readList = (text: string, columns?: Columns) => request<ParsedList>('read-list', { text, columns }, 'This list is too long. Paste it in parts.')

let batch: Batch | undefined
const listeners = new Set<() => void>()

function setBatch(next: Batch | undefined): void {
  batch = next
  listeners.forEach((listener) => listener())
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}

export const useBatch = (): Batch | undefined => useSyncExternalStore(subscribe, () => batch)

export const endBatch = (): void => setBatch(undefined)

export const hasFailed = ({ status }: Row): boolean => ['failed', 'mail_failed', 'mail_refused'].includes(status)

/** Adds to the present batch, if there is one, whose links may not have been copied yet. */
export function inviteAll(invitees: Invitee[], skipped: Skipped[] = []): void {
  const rows = invitees.map((invitee) => ({ invitee, nonce: crypto.getRandomValues(new BigUint64Array(2)).join('-'), status: 'waiting' }))
  setBatch({ rows: [...rows, ...(batch?.rows ?? [])], skipped: [...skipped, ...(batch?.skipped ?? [])], running: !!batch?.running })
  void run()
}

export function retryFailed(): void {
  if (batch) setBatch({ ...batch, rows: batch.rows.map((row) => (hasFailed(row) ? { ...row, status: 'waiting' } : row)) })
  void run()
}

async function invite({ invitee, nonce }: Row): Promise<Partial<Row>> {
  try {
    const body = { ...invitee, nonce, language }
    const { status, code } = await request<{ status: string; code?: string }>('invite', body, 'This name cannot be used. Enter another.')
    return { status, link: code && `${pageUrl}#invite=${code}` }
  } catch (error) {
    return { status: 'failed', problem: (error as Error).message }
  }
}

const warnOfLeaving = (event: Event) => event.preventDefault()

async function run(): Promise<void> {
  if (!batch || batch.running) return
  setBatch({ ...batch, running: true })
  addEventListener('beforeunload', warnOfLeaving)
  const active = new Set<string>()
  const next = () => batch?.rows.find(({ status, nonce }) => status === 'waiting' && !active.has(nonce))
  const work = async () => {
    for (let row = next(); row; row = next()) {
      const { nonce } = row
      active.add(nonce)
      const result = await invite(row)
      active.delete(nonce)
      if (batch) setBatch({ ...batch, rows: batch.rows.map((old) => (old.nonce === nonce ? { ...old, ...result } : old)) })
    }
  }
  await Promise.all(Array.from({ length: maxConcurrentRequests }, work))
  removeEventListener('beforeunload', warnOfLeaving)
  if (batch) setBatch({ ...batch, running: false })
}

/** A spreadsheet runs a cell that begins like a formula, also after spaces or a quote. */
function cell(text = ''): string {
  const oneLine = text.replace(/\s+/g, ' ').trim()
  return /^[=+\-@"'＝＋－＠]/.test(oneLine) ? `'${oneLine}` : oneLine
}

/** Returns a name, an address and a link per line, divided by tabs. */
export const linksAsTable = (rows: Row[]): string =>
  rows.flatMap(({ invitee, link }) => (link ? `${cell(invitee.name)}\t${cell(invitee.email)}\t${link}\n` : [])).join('')
