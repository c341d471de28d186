import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { Line, Position, Room } from '../chat'
import { say } from '../words'
import { latestAnswerTo } from './answer'
import { Composer, type Draft } from './composer'
import { Message } from './message'
import { useOutcome, usePage } from './page'
import { useReveal, useScrollPin } from './scroll'
import { Side } from './side'

/** A message and its thread. `target` is a reply to scroll to. */
export function Thread({ room, root, target, close }: { room: Room; root: number; target?: Position; close: () => void }) {
  const { me } = usePage().chat
  const outcome = useOutcome()
  const draft = useSignal<Draft>({})
  const lines = useSignal(room.lines.peek().filter((l): boolean => l.seq === root))
  useEffect(() => {
    let current = true
    outcome(room.thread(root, target?.seq).then((found: Line[]) => current && (lines.value = found)))
    return () => void (current = false)
  }, [root, target, room.revision.value])
  const all = lines.value
  const latestAnswer = latestAnswerTo(me, all)
  const pin = useScrollPin()
  useReveal(pin, target, all)
  return (
    <Side title={say('Thread')} close={close} onDrop={(files) => room.attach(files, root)}>
      <div class="lines" role="log" aria-label={say('Thread')} tabIndex={0} ref={pin.list} onScroll={pin.onScroll} onKeyDown={pin.walk}>
        <div ref={pin.content}>
          {all.map((line) => (
            <div class={`line ${line.seq === target?.seq ? 'target' : ''}`} key={line.id} data-seq={line.seq}>
              <Message line={line} room={room} follows={false} answers={all.find((l) => l.seq === line.replyTo)} latestAnswer={line === latestAnswer} />
            </div>
          ))}
        </div>
      </div>
      <Composer room={room} draft={draft} thread={root} />
    </Side>
  )
}
