import type { ReactNode } from 'react'
import { Avatar, Identity } from '../components/avatar.js'
import type { UserMatches } from '../hooks/users.js'
import type { AllLabels } from '../labels/en.js'

/** Explains why a search found nobody. */
export function nobodyFound(labels: AllLabels, { text, exactOnly, incomplete, error }: UserMatches): string {
  if (incomplete) return labels.usersUnreachable
  const hint = exactOnly ? labels.enterExactId : ''
  return error?.message ?? (text ? `${labels.noUserMatches(text)} ${hint}` : hint)
}

export function UserOption({ user, ambiguous, onClick }: { user: string; ambiguous?: boolean; onClick(): void }): ReactNode {
  return (
    <button type="button" className="starling-option" onClick={onClick}>
      <Avatar user={user} />
      <Identity user={user} ambiguous={ambiguous} />
    </button>
  )
}
