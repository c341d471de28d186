import { call } from '../api'
import type { Message } from '../schema'
import { ask, confirm } from '../ui/dialog'
import { text } from '../ui/fields'
import { t } from '../words'
import { Quote } from './message'
import { roomName, taggedUser } from './names'

export const deleteMessage = (app: string, message: Message) =>
  ask({
    title: t('Delete message {0} in {1}?', message.seq, roomName(app, message.room)),
    about: 'Its text is removed for everyone. This cannot be undone.',
    detail: <Quote app={app} of={message} />,
    submit: 'Delete message',
    danger: true,
    run: () => call('MessageService/RecallMessage', { room: message.room, seq: message.seq }, app),
  })

export const ban = (app: string, room?: string, user?: string, title?: string) =>
  confirm(
    t('Ban {0} from {1}?', taggedUser(app, user), roomName(app, room, title)),
    'The user is removed from the room, and cannot return until the ban is lifted.',
    'Ban',
    () => call('RoomService/BanMember', { room, user }, app),
  )

export const suspend = (app: string, user?: string) =>
  ask({
    title: t('Suspend {0}?', taggedUser(app, user)),
    about: 'The user is locked out of the whole app until the suspension is lifted. Their messages and memberships stay.',
    fields: { reason: text('Reason', { hint: 'For the audit log. The user does not see it.' }) },
    submit: 'Suspend',
    danger: true,
    run: ({ reason }) => call('ModerationService/SuspendUser', { user, reason }, app),
  })

export const liftSuspension = (app: string, user: string) =>
  ask({
    title: t('Lift the suspension of {0}?', taggedUser(app, user)),
    submit: 'Lift suspension',
    run: () => call('ModerationService/SuspendUser', { user, undo: true }, app),
  })
