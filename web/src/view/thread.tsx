import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { Line, Room } from '../chat'
import { say } from '../words'
import { latestAnswerTo } from './answer'
import { Composer, type Draft } from './composer'
import { Message } from './message'
import { useScrollPin } from './scroll'
import { Side } from './side'

/** A message and what was said under it. */
export function Thread({ room, root, me, close }: { room: Room; root: Line; me: string; close: () => void }) {
  const draft = useSignal<Draft>({})
  const lines = useSignal<Line[]>([])
  useEffect(() => {
    let here = true
    void room.thread(root.seq).then((found) => here && (lines.value = found))
    return () => {
      here = false
    }
  }, [root.seq, room.lines.value])
  const all = [room.lines.value.find((l) => l.seq === root.seq) ?? root, ...lines.value]
  const latestAnswer = latestAnswerTo(me, all)
  const pin = useScrollPin()
  return (
    <Side title={say('Thread')} close={close}>
      <div class="lines" role="log" aria-label={say('Thread')} tabIndex={0} ref={pin.list} onScroll={pin.onScroll}>
        <div ref={pin.content}>
          {all.map((line) => (
            <Message
              key={line.id}
              line={line}
              me={me}
              room={room}
              follows={false}
              answers={all.find((l) => l.seq === line.replyTo)}
              latestAnswer={line === latestAnswer}
            />
          ))}
        </div>
      </div>
      <Composer room={room} draft={draft} me={me} thread={root.seq} />
    </Side>
  )
}
