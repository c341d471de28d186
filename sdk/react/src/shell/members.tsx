import { directRoom, type Role } from '@starling-im/client'
import { type ReactNode, useState } from 'react'
import { Avatar, Identity } from '../components/avatar.js'
import { useBlockItem } from '../components/block.js'
import { IconButton } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import type { Member } from '../core/rights.js'
import { useBlocks } from '../hooks/blocks.js'
import { usePresence } from '../hooks/presence.js'
import { useProfiles } from '../hooks/profiles.js'
import { connected, useClient, useSession } from '../hooks/provider.js'
import { useRoom } from '../hooks/room.js'
import { replaceable } from '../ui/components.js'
import { anchorOf, FormDialog, Menu } from '../ui/dialog.js'
import { Overlays, useOverlays } from '../ui/overlays.js'
import { Panel } from '../ui/panel.js'
import { DefaultLevel } from './default-level.js'
import { PeoplePicker } from './people-picker.js'
import { ProfileCard } from './profile-card.js'

/** Presence is shown for this many members, which leaves room in the client's watch list. */
const maxMemberPresence = 100

/** Returns those of the members who are online. */
export function useOnlineMembers(members: readonly Member[]): Set<string> {
  const me = useClient()?.user
  const users = members.map(({ user }) => user)
  const presence = usePresence(users.slice(0, maxMemberPresence).sort())
  return new Set(users.filter((user) => user === me || presence.get(user) === 'online'))
}

export interface MembersProps {
  room: string
  onClose?(): void
  /** Opens the direct conversation with a member. */
  onOpenRoom?(room: string): void
  /** Called after the user has left the room. */
  onLeft?(): void
  className?: string
}

/** A panel with a room's members, and the controls to invite, remove, rename and leave that the user has the right to. */
export const Members = replaceable('Members', function Members({ onClose, className, ...props }): ReactNode {
  return (
    <Overlays>
      <Panel title={useLabels().members} onClose={onClose} className={className}>
        <MemberList key={useSession().identity + props.room} {...props} />
      </Panel>
    </Overlays>
  )
})

/** Returns the first page of members and the further ones that were asked for. A change of the room drops those. */
function useMemberPages(room: string): { members: readonly Member[]; loadMore?(): Promise<void> } {
  const client = useClient()
  const { info, members } = useRoom(room)
  const [loaded, setLoaded] = useState<NonNullable<typeof info>[]>([])
  const pages = loaded[0] === info ? loaded : info ? [info] : []
  const further = pages
    .slice(1)
    .flatMap(({ people = [] }) => people)
    .filter(({ user, role }) => role !== 'outsider' && role !== 'banned' && !members.some((m) => m.user === user))
  const last = pages.at(-1)
  const loadMore = async () => setLoaded([...pages, await connected(client).room(room).info(last?.people?.at(-1)?.user)])
  return { members: [...members, ...further], loadMore: last?.more ? loadMore : undefined }
}

function MemberList({ room, onOpenRoom, onLeft }: MembersProps): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { show, attempt } = useOverlays()
  const { info, role, rights, title } = useRoom(room)
  const { members, loadMore } = useMemberPages(room)
  const users = members.map(({ user }) => user)
  const [profiles, online] = [useProfiles(users), useOnlineMembers(members)]
  const [typed, setTyped] = useState<string>()
  const target = () => connected(client).room(room)
  const sorted = members
    .map((member, i) => ({ ...member, name: profiles[i]?.name ?? '', online: online.has(member.user) }))
    .sort((a, b) => Number(b.online) - Number(a.online) || a.name.localeCompare(b.name))
  const leave = async () => {
    await target().leave().committed
    onLeft?.()
  }
  const confirmLeave = () =>
    show(
      <FormDialog title={labels.leaveRoom} submit={labels.leave} danger onSubmit={leave}>
        <p>{labels.leaveWarning}</p>
      </FormDialog>,
    )
  const rename = (event: { preventDefault(): void }) => {
    event.preventDefault()
    if (typed) void attempt(() => target().set('title', typed.trim()).committed, labels.saved)
  }
  return (
    <div className="starling-members">
      {rights.rename && (
        <form className="starling-inline" onSubmit={rename}>
          <input
            className="starling-input"
            dir="auto"
            required
            pattern=".*\S.*"
            maxLength={100}
            placeholder={labels.roomName}
            aria-label={labels.roomName}
            value={typed ?? title}
            onChange={(event) => setTyped(event.target.value)}
          />
          <button type="submit" className="starling-button" data-variant="quiet">
            {labels.rename}
          </button>
        </form>
      )}
      {rights.invite && (
        <PeoplePicker label={labels.inviteUser} except={users} onPick={(user) => attempt(() => target().invite(user).committed)} />
      )}
      <ul>
        {sorted.map((member) => (
          <MemberRow
            key={member.user}
            {...member}
            onOpenRoom={onOpenRoom}
            onRemove={rights.remove(member) ? () => attempt(() => target().kick(member.user).committed) : undefined}
          />
        ))}
      </ul>
      {loadMore && (
        <button type="button" className="starling-link" onClick={() => attempt(loadMore)}>
          {labels.moreConversations}
        </button>
      )}
      {info && rights.rename && (role === 'admin' || role === 'owner') && <DefaultLevel room={room} info={info} />}
      {rights.leave && (
        <button type="button" className="starling-button starling-leave" data-variant="quiet" onClick={confirmLeave}>
          {labels.leaveRoom}
        </button>
      )}
    </div>
  )
}

interface RowProps extends Member, Pick<MembersProps, 'onOpenRoom'> {
  name: string
  online: boolean
  onRemove?(): void
}

function MemberRow({ user, role, name, online, onOpenRoom, onRemove }: RowProps): ReactNode {
  const labels = useLabels()
  const me = useClient()?.user ?? user
  const { show } = useOverlays()
  const roles: Partial<Record<Role, string>> = {
    invited: labels.roleInvited,
    moderator: labels.roleModerator,
    admin: labels.roleAdmin,
    owner: labels.roleOwner,
  }
  const items = [useBlockItem(user)]
  if (onOpenRoom) items.unshift({ icon: 'thread', label: labels.sendDirectMessage, run: () => onOpenRoom(directRoom(me, user)) })
  if (onRemove) items.push({ icon: 'trash', label: labels.removeFromRoom, danger: true, run: onRemove })
  return (
    <li className="starling-inline">
      <button type="button" className="starling-option" onClick={() => show(<ProfileCard user={user} onOpenRoom={onOpenRoom} />)}>
        <Avatar user={user} online={online} />
        <Identity user={user} />
      </button>
      <span className="starling-hint">{useBlocks().blocked.has(user) ? labels.blocked : role && roles[role]}</span>
      {user !== me && (
        <IconButton
          icon="more"
          label={labels.actionsFor(name)}
          onClick={(event) => show(<Menu anchor={anchorOf(event)} items={items} />)}
        />
      )}
    </li>
  )
}
