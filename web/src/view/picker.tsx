import { useEffect, useRef, useState } from 'preact/hooks'
import type { User, UserMatches } from '../chat'
import { say } from '../words'
import { moveFocus } from './dialog'
import { Avatar, Face } from './face'
import { IconButton } from './icon'
import { usePage } from './page'

/** How long typing must pause before a search starts, in milliseconds. */
export const typingPause = 200

interface Matches extends UserMatches {
  /** The text that these are the matches of. */
  text?: string
  problem?: string
}

/** Finds users while a text is typed. Until the answer arrives, it returns the previous one. */
export function useUserMatches(text: string | undefined): Matches {
  const { users } = usePage().chat
  const [matches, setMatches] = useState<Matches>({ users: [], exactOnly: false })
  useEffect(() => {
    if (text === undefined) return setMatches({ users: [], exactOnly: false })
    const stop = new AbortController()
    const find = async () => {
      const found = await users.find(text, stop.signal).catch((e: Error) => ({ users: [], exactOnly: false, problem: e.message }))
      if (!stop.signal.aborted) setMatches({ ...found, text })
    }
    const timer = setTimeout(find, text ? typingPause : 0)
    return () => {
      stop.abort()
      clearTimeout(timer)
    }
  }, [text])
  return matches
}

/** Explains why a search found nobody. */
export function nobodyFound({ text, exactOnly, problem }: Matches): string {
  const hint = exactOnly ? say('Enter the exact user ID.') : ''
  return problem ?? (text ? `${say('No user matches “{}”.', text)} ${hint}` : hint)
}

export function UserOption({ user, choose }: { user: User; choose: () => void }) {
  return (
    <li>
      <button type="button" class="option" onClick={choose}>
        <Face id={user.id} name={user.name} image={user.avatar} />
        <span class="identity">
          <bdi class="title">{user.name}</bdi>
          <small>@{user.id}</small>
        </span>
      </button>
    </li>
  )
}

interface Props {
  label: string
  /** Users who are not offered. */
  except: string[]
  choose: (user: string) => void
  /** Offer users before anything is typed. */
  suggest?: boolean
  /** Reports typed text for which no user has been chosen yet. */
  onText?: (text: string) => void
}

/** Chooses among the users who exist. Enter takes an exact ID or the only match. */
export function PeoplePicker({ label, except, choose, suggest, onText }: Props) {
  const [typed, setTyped] = useState('')
  const [entered, setEntered] = useState(false)
  const field = useRef<HTMLInputElement>(null)
  const text = typed.trim().replace(/^@/, '')
  const matches = useUserMatches(text || suggest ? text : undefined)
  const current = matches.text === text
  const offered = matches.users.filter((u) => !except.includes(u.id))
  const type = (value: string) => {
    setTyped(value)
    setEntered(false)
    onText?.(value.trim())
  }
  const take = (user: User) => {
    type('')
    choose(user.id)
    field.current?.focus()
  }
  useEffect(() => {
    if (!entered || !current) return
    setEntered(false)
    const meant = matches.users.find((u) => u.id === text) ?? (matches.users.length === 1 ? matches.users[0] : undefined)
    if (meant && offered.includes(meant)) take(meant)
  }, [entered, current])
  return (
    <div class="picker" onKeyDown={moveFocus}>
      <input
        ref={field}
        type="search"
        placeholder={label}
        aria-label={label}
        maxLength={128}
        value={typed}
        onInput={(e) => type(e.currentTarget.value)}
        onKeyDown={(e) => {
          if (e.key !== 'Enter' || e.isComposing) return
          e.preventDefault()
          setEntered(!!e.currentTarget.value.trim())
        }}
      />
      <ul class="options">
        {offered.map((user) => (
          <UserOption key={user.id} user={user} choose={() => take(user)} />
        ))}
      </ul>
      <small role="status">{current && !offered.length && (text && matches.users.length ? say('Already added') : nobodyFound(matches))}</small>
    </div>
  )
}

/** The users who have been chosen, each with a button that removes them. */
export function Chosen({ users, remove }: { users: string[]; remove: (user: string) => void }) {
  const { chat } = usePage()
  return (
    <ul class="chosen" aria-label={say('Members')}>
      {users.map((user) => (
        <li key={user}>
          <Avatar user={user} />
          <bdi>{chat.users.get(user).name}</bdi>
          <IconButton of="close" label={say('Remove {}', chat.users.get(user).name)} onClick={() => remove(user)} />
        </li>
      ))}
    </ul>
  )
}
