import type { Role, RoomInfo } from '@starling-im/client'
import { type ReactNode, useCallback } from 'react'
import { useLabels } from '../components/labels.js'
import { Problem } from '../components/problem.js'
import { atLeast, defaultNotifyLevel, settingOf } from '../core/rights.js'
import { Choices, useSetting } from './setting.js'

/** The settings that a room's admins can change. */
export function RoomSettings({ room, info }: { room: string; info: RoomInfo }): ReactNode {
  const labels = useLabels()
  return (
    <>
      {info.access === 'group' && atLeast((settingOf(info, 'needs.read') ?? 'member') as Role, 'member') && (
        <Setting
          room={room}
          name="history_visibility"
          stored={info.hides_history ? 'joined' : 'all'}
          legend={labels.historyVisibility}
          options={{ all: labels.historyAll, joined: labels.historyJoined }}
        />
      )}
      <Setting
        room={room}
        name="default_notify"
        stored={defaultNotifyLevel(info)}
        legend={labels.notifyMembersAbout}
        options={{ all: labels.notifyAll, mentions: labels.notifyMentions }}
      />
    </>
  )
}

interface SettingProps {
  room: string
  name: string
  stored: string
  legend: string
  options: Record<string, string>
}

function Setting({ room, name, stored, ...choices }: SettingProps): ReactNode {
  const load = useCallback(async () => stored, [stored])
  const [value, change, error, saving] = useSetting(load, (client, value) => client.room(room).set(name, value).committed)
  return (
    <Choices {...choices} value={value} saving={saving} onChange={change}>
      <Problem error={error} />
    </Choices>
  )
}
