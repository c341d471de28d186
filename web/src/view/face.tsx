import { useState } from 'preact/hooks'
import type { Conversation } from '../chat'
import { hueOf, initialOf } from '../core'
import { usePage } from './page'

/** An image, or the first letter of a name on a colour that depends on `id`. */
export function Face({ id, name, image = '', online }: { id: string; name: string; image?: string; online?: boolean }) {
  const [broken, setBroken] = useState('')
  return (
    <span class="face" style={{ '--hue': hueOf(id) }} aria-hidden="true">
      {image && image !== broken ? <img src={image} alt="" loading="lazy" onError={() => setBroken(image)} /> : initialOf(name)}
      {online && <i class="online" />}
    </span>
  )
}

export function Avatar({ user, online }: { user: string; online?: boolean }) {
  const { name, avatar } = usePage().chat.users.get(user)
  return <Face id={user} name={name} image={avatar} online={online} />
}

export function RoomFace({ of }: { of: Conversation }) {
  return of.other ? <Avatar user={of.other} /> : <Face id={of.room} name={of.title} />
}

/** A user's name, and the ID if it differs: display names are not unique. */
export function Identity({ user }: { user: string }) {
  const { name } = usePage().chat.users.get(user)
  return (
    <span class="identity">
      <bdi class="title">{name}</bdi>
      {name !== user && <small>@{user}</small>}
    </span>
  )
}
