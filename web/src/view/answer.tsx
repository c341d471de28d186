import type { Snapshot, ToolCall } from '@starling-im/client/streams'
import { useEffect, useState } from 'preact/hooks'
import type { Line, Room, Stream } from '../chat'
import { printable } from '../core'
import { say } from '../words'
import { useDeed } from './deed'
import { Text } from './text'

const endings = { open: '', done: '', cancelled: 'Stopped', failed: 'Failed', too_long: 'Cut off: too long' }

const toolStates = new Map([
  ['awaiting_approval', 'needs approval'],
  ['running', 'running'],
  ['done', 'done'],
  ['failed', 'failed'],
  ['denied', 'denied'],
])

/** Returns the latest answer of a bot to a user. A bot names the user who asked as the subject. */
export const latestAnswerTo = (user: string, lines: Line[]) => lines.findLast((l) => l.stream?.event.subject === user && l.user !== user)

/** Returns the current state of a streamed message, and reads it while it is open. */
function useSnapshot(room: Room, stream: Stream): Snapshot {
  const [live, setLive] = useState<Snapshot>()
  const [interrupted, setInterrupted] = useState(false)
  const open = stream.stored.state === 'open'
  useEffect(() => {
    if (!open) return
    const stop = new AbortController()
    room.readStream(stream, setLive, stop.signal).catch(() => stop.signal.aborted || setInterrupted(true))
    return () => stop.abort()
  }, [room, open, interrupted && stream.event]) // after an interruption, try again whenever the message is loaded anew
  return (open && live) || stream.stored
}

/** For other clients, a built-in bot also writes its approval requests and cited sources into its text. They are shown once. */
function withoutNotices({ text, data }: Snapshot) {
  if (data.tools?.length) text = text.replace(/^Approval needed: `.*`\. Send \/approve or \/deny\.( Approved\.| Not approved\.)?$\n*/gm, '')
  const heading = '\n\nSources:\n'
  const at = data.sources?.length ? text.lastIndexOf(heading) : -1
  const cited =
    at < 0
      ? []
      : text
          .slice(at + heading.length)
          .trimEnd()
          .split('\n')
  if (at >= 0 && cited.every((line) => line.startsWith('- ['))) return { text: text.slice(0, at), sources: cited.map((line) => line.slice(2)) }
  return { text, sources: [...new Set(data.sources?.map((s) => s.source))] }
}

interface Props {
  line: Line
  stream: Stream
  /** The message that it replies to, if that is loaded. */
  question?: Line
  latest: boolean
  me: string
  room: Room
}

/** A streamed message: its growing text, what a bot adds to it, and its controls. */
export function Answer({ line, stream, question, latest, me, room }: Props) {
  const snapshot = useSnapshot(room, stream)
  const { state, reasoning, data } = snapshot
  const { text, sources } = withoutNotices(snapshot)
  const { problem, run } = useDeed()
  const open = state === 'open'
  const asked = stream.event.subject === me || question?.user === me
  const decide = (call: ToolCall) => (approved: boolean) => run(() => room.decideToolCall(line, call.id, approved))
  return (
    <div class="answer" data-state={state}>
      {reasoning && (
        <details class="reasoning" aria-busy={open} aria-live="off">
          <summary>{say('Reasoning')}</summary>
          <Text text={reasoning} me={me} growing={open} />
        </details>
      )}
      {/* Screen readers get the text once, when the finished element replaces the growing one. */}
      <div class="body" key={open} aria-busy={open} aria-live={open ? 'off' : undefined}>
        {text && <Text text={text} me={me} growing={open} />}
      </div>
      {data.tools?.map((call, i) => (
        <Tool key={i} call={call} open={open} decide={asked ? decide(call) : undefined} />
      ))}
      {sources.length > 0 && (
        <ul class="sources" aria-label={say('Sources')}>
          <li aria-hidden="true">{say('Sources')}</li>
          {sources.map((source, i) => (
            <li key={i}>{printable(source)}</li>
          ))}
        </ul>
      )}
      <div class="controls">
        {open && (
          <span class="waiting" role="img" aria-label={say('Waiting for text')}>
            <i />
            <i />
            <i />
          </span>
        )}
        {endings[state] && <span class={`ending ${state}`}>{say(endings[state])}</span>}
        {state === 'failed' && data.error && !text.includes(data.error) && <small>{printable(data.error)}</small>}
        {open && (asked || line.user === me || room.rights.value.moderate) && <button onClick={() => run(() => room.cancelStream(line))}>{say('Stop')}</button>}
        {!open && latest && !room.out.value && (
          <button key="regenerate" onClick={() => room.regenerate(line)}>
            {say('Regenerate')}
          </button>
        )}
        {problem && <small role="alert">{problem}</small>}
      </div>
    </div>
  )
}

/** One tool call. Its arguments are unfolded while it needs approval, so that the user sees what they approve. */
function Tool({ call, open, decide }: { call: ToolCall; open: boolean; decide?: (approved: boolean) => void }) {
  const awaiting = call.status === 'awaiting_approval'
  // In a message that has ended, nothing will approve or finish the call any more.
  const status = open ? call.status : awaiting ? 'denied' : call.status === 'running' ? 'unknown' : call.status
  return (
    <div class="tool" data-status={status}>
      <details open={open && awaiting}>
        <summary>
          {say('Tool {}', printable(call.name))} <small>{say(toolStates.get(status) ?? 'outcome unknown')}</small>
        </summary>
        {call.arguments && <code>{printable(call.arguments)}</code>}
        {call.result && <code>{printable(call.result)}</code>}
      </details>
      {open && awaiting && decide && (
        <div class="controls">
          <button class="approve" onClick={() => decide(true)}>
            {say('Approve')}
          </button>
          <button onClick={() => decide(false)}>{say('Deny')}</button>
        </div>
      )}
    </div>
  )
}
