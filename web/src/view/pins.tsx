import { useEffect, useState } from 'preact/hooks'
import type { Line, Room } from '../chat'
import { printable } from '../core'
import { plainText } from '../lines'
import { say, whenOf } from '../words'
import { Avatar } from './face'
import { IconButton } from './icon'
import { useNames, useOutcome, usePage } from './page'
import { Side, coversConversation } from './side'

/** A room's pinned messages. */
export function Pins({ room, close }: { room: Room; close: () => void }) {
  const { go } = usePage()
  const [nameOf, outcome] = [useNames(), useOutcome()]
  const [pins, setPins] = useState<Line[]>()
  useEffect(() => {
    let current = true
    outcome(room.pins().then((found) => current && setPins(found)))
    return () => void (current = false)
  }, [room, room.revision.value])
  const jump = (line: Line) => {
    if (coversConversation()) close()
    go(room.id, line)
  }
  return (
    <Side title={say('Pinned messages')} close={close}>
      <ul class="results pins">
        {pins?.map((line) => (
          <li key={line.seq}>
            <button class="excerpt" onClick={() => jump(line)}>
              <Avatar user={line.user} />
              <bdi class="title">{nameOf(line.user)}</bdi>
              <time dateTime={new Date(line.at).toISOString()}>{whenOf(line.at)}</time>
              <span class="words" dir="auto">
                {printable(plainText(line, nameOf))}
              </span>
            </button>
            {room.rights.value.pin && <IconButton of="unpin" label={say('Unpin message')} onClick={() => outcome(room.pin(line, false))} />}
          </li>
        ))}
        {pins?.length === 0 && <li class="nothing">{say('No pinned messages')}</li>}
      </ul>
    </Side>
  )
}
