import type { RoomInfo } from '@starling-im/client'
import { type ReactNode, useCallback } from 'react'
import { useLabels } from '../components/labels.js'
import { Problem } from '../components/problem.js'
import { settingOf } from '../core/rights.js'
import { Choices, useSetting } from './setting.js'

/** A larger room without the setting notifies only of mentions. */
const maxNotifiedMembers = 100

/** Lets an admin choose the notification level of the members who have chosen none. */
export function DefaultLevel({ room, info }: { room: string; info: RoomInfo }): ReactNode {
  const labels = useLabels()
  const stored = settingOf(info, 'default_notify') ?? (info.members > maxNotifiedMembers ? 'mentions' : 'all')
  const load = useCallback(async () => stored, [stored])
  const [level, change, error, saving] = useSetting(load, (client, level) => client.room(room).set('default_notify', level).committed)
  const options = { all: labels.notifyAll, mentions: labels.notifyMentions }
  return (
    <Choices<string> legend={labels.notifyMembersAbout} options={options} value={level} saving={saving} onChange={change}>
      <Problem error={error} />
    </Choices>
  )
}
