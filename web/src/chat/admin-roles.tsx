// Administrators appoint and remove each other.
import { Dialog, useClient, useOverlays, useProfile } from '@starling-im/react'
import type { ReactNode } from 'react'
import { Confirm, type Open, useCall } from './admin-parts'
import { say } from './admin-words'

interface Props {
  person: { user: string; name: string }
  open: Open
}

/** Gives the refusal `conflict` a text. */
const explain = (text: string) => (error: Error & { code?: string }) => Promise.reject(error.code === 'conflict' ? new Error(say(text)) : error)

export function Appoint({ person, open }: Props): ReactNode {
  const call = useCall()
  return (
    <Confirm
      title={say('Make {} an administrator?', person.name)}
      text={say(
        'Once they reload the page, they can invite and deactivate people, manage public channels, and appoint and remove administrators, including you.',
      )}
      submit={say('Make administrator')}
      action={() => call('team.admins.add', person.user).then(() => open(), explain('This person must sign in first.'))}
      onCancel={() => open()}
    />
  )
}

/** `next` has the appointees of an earlier removal, who are still to be reviewed. */
export function Dismiss({ person, open, next = [] }: Props & { next?: string[] }): ReactNode {
  const call = useCall()
  const isSelf = useClient()?.user === person.user
  const dismiss = async () => {
    const appointed = await call<{ user: string }[]>('team.admins.remove', person.user).catch(
      explain('The last administrator cannot be removed. Appoint another one first.'),
    )
    open(<Appointees name={person.name} users={appointed.map(({ user }) => user)} earlier={next} isSelf={isSelf} open={open} />)
  }
  return (
    <Confirm
      title={say('Remove {} as an administrator?', person.name)}
      text={say('They stay signed in and keep their rooms. The invitations that needed the role, and that nobody has accepted yet, are canceled.')}
      submit={say('Remove role')}
      danger
      action={dismiss}
      onCancel={() => open()}
    />
  )
}

function Appointees({ name, users, earlier, isSelf, open }: { name: string; users: string[]; earlier: string[]; isSelf: boolean; open: Open }): ReactNode {
  const { show } = useOverlays()
  const all = [...users, ...earlier]
  const list = (some: string[]) => (
    <ul className="starling-channels short">
      {some.map((user) => (
        <Appointee key={user} user={user} next={all.filter((other) => other !== user)} open={isSelf ? undefined : open} />
      ))}
    </ul>
  )
  return (
    <Dialog title={say('{} is no longer an administrator', name)}>
      <div className="admin">
        <p>{say(users.length > 0 ? 'They appointed these administrators, who keep the role:' : 'They appointed none of the present administrators.')}</p>
        {users.length > 0 && list(users)}
        {earlier.length > 0 && <p>{say('Still to review:')}</p>}
        {earlier.length > 0 && list(earlier)}
        <div className="starling-buttons">
          <button className="starling-button" onClick={() => (isSelf ? show() : open())}>
            {say('Done')}
          </button>
        </div>
      </div>
    </Dialog>
  )
}

function Appointee({ user, next, open }: { user: string; next: string[]; open?: Open }): ReactNode {
  const { name } = useProfile(user)
  return (
    <li className="starling-inline">
      <bdi className="starling-option starling-title">{name}</bdi>
      {open && (
        <button
          className="starling-button"
          data-variant="quiet"
          aria-label={`${say('Remove role')}: ${name}`}
          onClick={() => open(<Dismiss person={{ user, name }} next={next} open={open} />)}
        >
          {say('Remove role')}
        </button>
      )}
    </li>
  )
}
