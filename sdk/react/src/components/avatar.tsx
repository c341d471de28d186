import { type CSSProperties, type ReactNode, useState } from 'react'
import { hueOf, initialOf, printable } from '../core/text.js'
import { useProfile } from '../hooks/profiles.js'

export interface AvatarProps {
  user: string
}

/** A user's picture, or their initial. It is decorative, so put the name beside it. */
export function Avatar({ user }: AvatarProps): ReactNode {
  const { name, avatar } = useProfile(user)
  return <Picture id={user} name={name} image={avatar} />
}

export function Picture({ id, name, image, online }: { id: string; name: string; image?: string; online?: boolean }): ReactNode {
  const [broken, setBroken] = useState('')
  return (
    <span className="starling-avatar" style={{ '--starling-hue': hueOf(id) } as CSSProperties} data-online={online} aria-hidden="true">
      {image && image !== broken ? (
        <img src={image} alt="" loading="lazy" referrerPolicy="no-referrer" onError={() => setBroken(image)} />
      ) : (
        initialOf(name)
      )}
    </span>
  )
}

/** Returns the name and picture of a room. A direct conversation has those of the other user. */
export function useRoomLook(room: string, title = '', otherUser = ''): { id: string; name: string; image: string } {
  const other = useProfile(otherUser)
  return { id: otherUser || room, name: printable(title) || other.name || printable(room), image: other.avatar }
}
