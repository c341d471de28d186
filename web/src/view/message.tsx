import { useSignal } from '@preact/signals'
import type { Line, Room } from '../chat'
import { say, timeOf } from '../words'
import { Answer } from './answer'
import type { Draft } from './composer'
import { Face } from './face'
import { File } from './file'
import { Text } from './text'
import { Icon } from './icon'

const reactions = ['👍', '❤️', '😂', '🎉', '😮', '😢']

interface Props {
  line: Line
  me: string
  room: Room
  /** It stands under the name of the one before. */
  follows: boolean
  answers?: Line
  /** It is the latest answer of a bot to the user. */
  latestAnswer?: boolean
  draft?: (d: Draft) => void
  thread?: (line: Line) => void
}

export function Message({ line, me, room, follows, answers, latestAnswer = false, draft, thread }: Props) {
  if (line.notice) return <p class="notice">{line.notice}</p>
  const mine = line.user === me
  const stream = line.gone ? undefined : line.stream
  const underQuestion = stream && line.replyTo === line.seq - 1
  return (
    <article
      tabIndex={-1}
      class={`message ${follows ? 'follows' : ''} ${mine ? 'mine' : ''} ${line.mentions.includes(me) ? 'mentioned' : ''}`}
      aria-label={`${line.user}, ${timeOf(line.at)}`}
    >
      {!follows && <Face name={line.user} />}
      {!follows && (
        <header>
          <strong>{line.user}</strong> <time dateTime={new Date(line.at).toISOString()}>{timeOf(line.at)}</time>
        </header>
      )}
      {line.replyTo && !underQuestion && (
        <button class="answers" onClick={() => room.around(line.replyTo!)}>
          {answers ? `${answers.user}: ${answers.gone ? say('Message deleted') : answers.text}` : `#${line.replyTo}`}
        </button>
      )}
      {stream && <Answer line={line} stream={stream} question={answers} latest={latestAnswer} me={me} room={room} />}
      <div class="said">
        {line.gone ? (
          <p class="gone">{say('Message deleted')}</p>
        ) : stream ? null : line.file ? (
          <File file={line.file} room={room} />
        ) : (
          <Text text={line.text} me={me} />
        )}
        {line.edited && !line.gone && <small>{say('edited')}</small>}
        {mine && <Mark line={line} read={line.seq > 0 && line.seq <= room.readByOthers.value} />}
        {line.state === 'accepted' && <small>{say('Saved on the node, waiting for delivery')}</small>}
        {line.state === 'failed' && (
          <>
            <small>{line.problem}</small>
            <button onClick={() => room.retry(line)}>{say('Try again')}</button>
          </>
        )}
      </div>
      {line.reactions.length > 0 && (
        <ul class="reactions">
          {line.reactions.map((r) => (
            <li key={r.key}>
              <button class={r.mine ? 'mine' : ''} aria-pressed={r.mine} onClick={() => room.react(line, r.key)}>
                {r.key} {r.count}
              </button>
            </li>
          ))}
        </ul>
      )}
      {line.replies > 0 && thread && (
        <button class="replies" onClick={() => thread(line)}>
          {line.replies} {say(line.replies === 1 ? 'reply' : 'replies')}
        </button>
      )}
      {line.seq > 0 && !line.gone && <Deeds line={line} mine={mine} room={room} draft={draft} thread={thread} />}
    </article>
  )
}

/** How far a message of the user's own has come. */
function Mark({ line, read }: { line: Line; read: boolean }) {
  const [icon, text] =
    line.state === 'failed'
      ? (['close', line.problem ?? say('not sent')] as const)
      : line.state === 'pending'
        ? (['clock', say('sending')] as const)
        : line.state === 'accepted'
          ? (['clock', say('Saved on the node, waiting for delivery')] as const)
          : read
            ? (['seen', say('read')] as const)
            : (['sent', say('sent')] as const)
  return (
    <span class={`mark ${line.state} ${read ? 'read' : ''}`} title={text} role="img" aria-label={text}>
      <Icon of={icon} />
    </span>
  )
}

/** What can be done with a message; shown when it is pointed at or has the focus. */
function Deeds({ line, mine, room, draft, thread }: Pick<Props, 'line' | 'room' | 'draft' | 'thread'> & { mine: boolean }) {
  const choosing = useSignal(false)
  const choose = (e: Event) => {
    ;(e.currentTarget as Element).closest('article')!.focus() // deeds are there as long as something in the message has the focus
    choosing.value = !choosing.value
  }
  return (
    <span class="deeds" role="group" aria-label={line.text.slice(0, 40)}>
      {choosing.value ? (
        reactions.map((key, i) => (
          <button
            key={key}
            ref={(button) => void (i === 0 && button?.focus())}
            onClick={(e) => {
              choose(e)
              void room.react(line, key)
            }}
          >
            {key}
          </button>
        ))
      ) : (
        <>
          <button title={say('React')} aria-label={say('React')} onClick={choose}>
            <Icon of="react" />
          </button>
          {draft && (
            <button title={say('Reply')} aria-label={say('Reply')} onClick={() => draft({ replyTo: line })}>
              <Icon of="reply" />
            </button>
          )}
          {thread && (
            <button title={say('Reply in thread')} aria-label={say('Reply in thread')} onClick={() => thread(line)}>
              <Icon of="thread" />
            </button>
          )}
          {mine && draft && !line.file && (
            <button title={say('Edit')} aria-label={say('Edit')} onClick={() => draft({ edits: line })}>
              <Icon of="edit" />
            </button>
          )}
          {mine && (
            <button title={say('Delete')} aria-label={say('Delete')} onClick={() => room.recall(line)}>
              <Icon of="close" />
            </button>
          )}
        </>
      )}
    </span>
  )
}
