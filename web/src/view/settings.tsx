import type { Visibility } from '@starling-im/client'
import { useEffect, useRef, useState } from 'preact/hooks'
import { say } from '../words'
import { useDeed } from './deed'
import { Dialog } from './dialog'
import { Avatar, Identity } from './face'
import { NotificationToggle } from './notifications'
import { usePage } from './page'

const visibilities: [Visibility, string][] = [
  ['everyone', 'Everyone'],
  ['rooms', 'People who share a room with me'],
  ['nobody', 'Nobody'],
]

/** The user's own profile, privacy settings and block list. */
export function Settings() {
  return (
    <Dialog title={say('Profile and settings')}>
      <Profile />
      <Presence />
      <NotificationToggle />
      <Blocked />
    </Dialog>
  )
}

function Profile() {
  const { me, users } = usePage().chat
  const { name, avatar } = users.get(me)
  const [typed, setTyped] = useState<string>()
  const [saved, setSaved] = useState(false)
  const file = useRef<HTMLInputElement>(null)
  const { problem, run } = useDeed()
  const save = (change: () => Promise<void>) => {
    setSaved(false)
    void run(() => change().then(() => setSaved(true)))
  }
  return (
    <form
      class="profile"
      onSubmit={(e) => {
        e.preventDefault()
        if (typed !== undefined) save(() => users.setName(typed.trim()))
      }}
    >
      <div class="row">
        <Avatar user={me} />
        <input
          ref={file}
          type="file"
          accept="image/*"
          hidden
          onChange={(e) => {
            const image = e.currentTarget.files?.[0]
            e.currentTarget.value = ''
            if (image) save(() => users.setAvatar(image))
          }}
        />
        <button type="button" class="plain" onClick={() => file.current!.click()}>
          {say('Change picture')}
        </button>
        {avatar && (
          <button type="button" class="plain" onClick={() => save(() => users.setAvatar(undefined))}>
            {say('Remove picture')}
          </button>
        )}
      </div>
      <div class="row">
        <label>
          {say('Display name')}
          <input
            name="name"
            autofocus
            maxLength={64}
            placeholder={me}
            value={typed ?? (name === me ? '' : name)}
            onInput={(e) => setTyped(e.currentTarget.value)}
          />
        </label>
        <button class="send">{say('Save')}</button>
      </div>
      <small>
        {say('Your user ID is {}', me)} <b role="status">{saved && say('Saved')}</b>
      </small>
      {problem && <p role="alert">{problem}</p>}
    </form>
  )
}

function Presence() {
  const { users } = usePage().chat
  const [visibility, setVisibility] = useState<Visibility>()
  const { problem, run } = useDeed()
  useEffect(() => void run(() => users.visibility().then((stored) => setVisibility((chosen) => chosen ?? stored))), [])
  const choose = async (value: Visibility) => {
    setVisibility(value)
    await users.setVisibility(value).catch((e: unknown) => {
      setVisibility(visibility)
      throw e
    })
  }
  return (
    <fieldset>
      <legend>{say('Who can see when I am online')}</legend>
      {visibilities.map(([value, label]) => (
        <label key={value} class="choice">
          <input type="radio" name="visibility" value={value} checked={value === visibility} onChange={() => run(() => choose(value))} />
          {say(label)}
        </label>
      ))}
      {problem && <p role="alert">{problem}</p>}
    </fieldset>
  )
}

function Blocked() {
  const { users } = usePage().chat
  const { problem, run } = useDeed()
  const blocked = [...users.blocked.value]
  return (
    <section>
      <h3>{say('Blocked users')}</h3>
      {!blocked.length && <small>{say('You have not blocked anyone.')}</small>}
      <ul class="blocked">
        {blocked.map((user) => (
          <li key={user} class="row">
            <Avatar user={user} />
            <Identity user={user} />
            <button class="plain" aria-label={say('Unblock {}', users.get(user).name)} onClick={() => run(() => users.setBlocked(user, false))}>
              {say('Unblock')}
            </button>
          </li>
        ))}
      </ul>
      {problem && <p role="alert">{problem}</p>}
    </section>
  )
}
