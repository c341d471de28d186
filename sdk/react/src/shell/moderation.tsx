import type { Role } from '@starling-im/client'
import type { ReactNode } from 'react'
import { useLabels } from '../components/labels.js'
import { atLeast, type Member } from '../core/rights.js'
import { useIsFuture } from '../hooks/clock.js'
import { usePermissions } from '../hooks/permissions.js'
import { useProfile } from '../hooks/profiles.js'
import { connected, useClient } from '../hooks/provider.js'
import { useRoom } from '../hooks/room.js'
import type { AllLabels } from '../labels/en.js'
import { FormDialog, type MenuItem } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'

const hour = 3_600_000
/** The choices for a mute by their labels, in milliseconds. */
const muteDurations = { forAnHour: hour, forADay: 24 * hour, forAWeek: 7 * 24 * hour, untilUnmuted: 100 * 365 * 24 * hour }

export const roleNames = (labels: AllLabels): Partial<Record<Role, string>> => ({
  banned: labels.roleBanned,
  invited: labels.roleInvited,
  moderator: labels.roleModerator,
  admin: labels.roleAdmin,
  owner: labels.roleOwner,
})

/** Returns whether a member is muted now. */
export function useIsMuted(room: string, { role, muted_until_ms: until }: Member): boolean {
  const { clockAhead } = usePermissions(room)
  return useIsFuture(until && !atLeast(role, 'moderator') ? until + clockAhead : 0)
}

/** Returns the actions that the user may take on another user of a room. */
export function useModerationItems(room: string, member: Member): MenuItem[] {
  const { user, role } = member
  const labels = useLabels()
  const client = useClient()
  const { name } = useProfile(user)
  const { show, attempt } = useOverlays()
  const { rights } = useRoom(room)
  const { clockAhead } = usePermissions(room)
  const muted = useIsMuted(room, member)
  const target = () => connected(client).room(room)
  const roles = rights.assignable(member)
  const changeRole = (
    <ChoiceDialog
      title={labels.roleOf(name)}
      submit={labels.save}
      options={roles.map((value) => [value, roleNames(labels)[value] ?? labels.roleMember])}
      initial={role}
      onSubmit={(chosen) => chosen !== role && target().setRole(user, chosen).committed}
    />
  )
  const mute = (
    <ChoiceDialog
      title={labels.muteUser(name)}
      submit={labels.muteMember}
      options={(Object.keys(muteDurations) as (keyof typeof muteDurations)[]).map((key) => [key, labels[key]])}
      initial="forAnHour"
      onSubmit={(key) => target().mute(user, new Date(Date.now() - clockAhead + muteDurations[key])).committed}
    />
  )
  const ban = (
    <FormDialog title={labels.banUser(name)} submit={labels.ban} danger onSubmit={() => target().ban(user).committed}>
      <p>{labels.banWarning}</p>
    </FormDialog>
  )
  const items: (MenuItem | false)[] = [
    roles.length > 1 && { icon: 'people', label: labels.changeRole, run: () => show(changeRole) },
    rights.mute(member) &&
      (muted
        ? { icon: 'bell', label: labels.unmuteMember, run: () => attempt(() => target().mute(user, new Date(0)).committed) }
        : { icon: 'mute', label: labels.muteMember, run: () => show(mute) }),
    rights.remove(member) && {
      icon: 'trash',
      label: labels.removeFromRoom,
      danger: true,
      run: () => attempt(() => target().kick(user).committed),
    },
    rights.ban(member) &&
      (role === 'banned'
        ? { icon: 'sent', label: labels.unban, run: () => attempt(() => target().unban(user).committed) }
        : { icon: 'alert', label: labels.banFromRoom, danger: true, run: () => show(ban) }),
  ]
  return items.filter((item) => !!item)
}

interface ChoiceDialogProps<T> {
  title: string
  submit: string
  options: [value: T, label: string][]
  initial: T | undefined
  onSubmit(value: T): unknown
}

function ChoiceDialog<T extends string>({ title, submit, options, initial, onSubmit }: ChoiceDialogProps<T>): ReactNode {
  return (
    <FormDialog title={title} submit={submit} onSubmit={(form) => onSubmit(form.get('choice') as T)}>
      <fieldset aria-label={title}>
        {options.map(([value, label]) => (
          <label key={value} className="starling-choice">
            <input
              type="radio"
              name="choice"
              value={value}
              defaultChecked={value === initial}
              data-autofocus={value === initial || undefined}
            />
            {label}
          </label>
        ))}
      </fieldset>
    </FormDialog>
  )
}
