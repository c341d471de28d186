// The people of a team, as administrators see them.
import type { Profile } from '@starling-im/client/profiles'
import { shortId } from '../../../sdk/react/src/core/names'
import { printable } from '../../../sdk/react/src/core/text'
import type { useCall } from './admin-parts'
import { labels } from './words'

export interface Person {
  user: string
  name: string
  deactivated: boolean
  administrator: boolean
  external: boolean
  suspendedByOperator: boolean
  invitation?: InvitationState
}

export interface InvitationState {
  /** It is empty if the person's server did not answer. */
  state: 'accepted' | 'invited' | 'unsent' | 'expired' | 'none' | ''
  renewable?: boolean
}

interface UserPage {
  users: Profile[]
  administrators?: string[]
  suspended_by_operator?: string[]
  cursor?: string
  incomplete?: boolean
}

export interface Roster {
  people: Person[]
  incomplete: boolean
  /** Whether more people match than were loaded. */
  cut: boolean
}

const pageSize = 200
const maxPages = 25

/** Returns the people who match a text, sorted by name. A node sorts by ID, so that takes all its pages. */
export async function loadRoster(call: ReturnType<typeof useCall>, text: string): Promise<Roster> {
  const people: Person[] = []
  let incomplete = false
  let cursor = ''
  for (let pages = 0; pages === 0 || (cursor && pages < maxPages); pages++) {
    const page = await call<UserPage>('team.users', text, cursor, String(pageSize))
    for (const { user, name, deactivated, external } of page.users) {
      people.push({
        user,
        name: printable(name ?? '') || shortId(user),
        deactivated: !!deactivated,
        external: !!external,
        administrator: !!page.administrators?.includes(user),
        suspendedByOperator: !!page.suspended_by_operator?.includes(user),
      })
    }
    incomplete ||= !!page.incomplete
    cursor = page.cursor ?? ''
  }
  const { compare } = new Intl.Collator(labels.locale, { numeric: true })
  return { people: people.sort((a, b) => compare(a.name, b.name)), incomplete, cut: !!cursor }
}
