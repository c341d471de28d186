import { useEffect, useState } from 'preact/hooks'
import { call } from '../api'
import { useQuery } from '../query'
import type { Field } from '../ui/fields'
import { type Text, t } from '../words'

/** In milliseconds. */
const typingPause = 200

/** Finds a user by name, and yields the ID. Text that matches nobody is taken for the ID of a new user. */
export const userField = (app: string, label: Text): Field<string> => ({
  label,
  hint: 'Name or user ID',
  control: (attributes) => <UserPicker app={app} {...attributes} />,
  read(form, name) {
    const user = String(form.getAll(name).at(-1)).trim()
    if (!user) throw new Error(t('Choose a user from the list.'))
    return user
  },
})

function UserPicker({ app, ...attributes }: { app: string; id: string; name: string }) {
  const [typed, setTyped] = useState('')
  const [query, setQuery] = useState('')
  useEffect(() => {
    const timer = setTimeout(setQuery, typingPause, typed)
    return () => clearTimeout(timer)
  }, [typed])
  const { data, error } = useQuery(async () => (query && (await call('ProfileService/ListUsers', { query }, app)).users) || [], [query])
  const users = typed === query && (error ? [] : data)
  return (
    <>
      <input {...attributes} required autocomplete="off" onInput={(event) => setTyped(event.currentTarget.value.trim())} />
      {typed && (
        <select key={users ? query : ''} name={attributes.name} aria-label={t('Users')}>
          {users &&
            users.map(({ user, name }) => (
              <option key={user} value={user}>
                {name && users.some((other) => other.name === name && other.user !== user) ? `${name} (${user})` : (name ?? user)}
              </option>
            ))}
          {users ? <option value={typed}>{t('The user with the ID “{0}”', typed)}</option> : <option value="">{t('Loading…')}</option>}
        </select>
      )}
    </>
  )
}
