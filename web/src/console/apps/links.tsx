import { href } from '../route'
import { roomName, userName } from './names'

export const UserLink = ({ app, user, label }: { app: string; user?: string; label?: string }) =>
  user ? (
    <a href={href('apps', app, 'users', user)} dir="auto">
      {label ?? userName(app, user)}
    </a>
  ) : null

export const RoomLink = ({ app, room, title }: { app: string; room?: string; title?: string }) =>
  room ? (
    <a href={href('apps', app, 'rooms', room)} dir="auto">
      {roomName(app, room, title)}
    </a>
  ) : null
