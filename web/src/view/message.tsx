import { useState } from 'preact/hooks'
import type { Line, Room } from '../chat'
import { printable } from '../core'
import { namedIn, plainText } from '../lines'
import { say, timeOf, whenOf } from '../words'
import { Actions } from './actions'
import { Answer } from './answer'
import type { Draft } from './composer'
import { Avatar } from './face'
import { Files } from './file'
import { Icon } from './icon'
import { useNames, useOutcome, usePage } from './page'
import { Text } from './text'

interface Props {
  line: Line
  room: Room
  /** It stands under the name of the one before. */
  follows: boolean
  answers?: Line
  /** It is the latest answer of a bot to the user. */
  latestAnswer?: boolean
  draft?: (d: Draft) => void
  thread?: (line: Line) => void
}

export function Message({ line, room, follows, answers, latestAnswer = false, draft, thread }: Props) {
  const { chat, go } = usePage()
  const [nameOf, outcome] = [useNames(), useOutcome()]
  const [revealed, setRevealed] = useState(false)
  if (line.notice) return <p class="notice">{line.notice}</p>
  const { me } = chat
  const isBlocked = (user: string) => !room.other && chat.users.blocked.value.has(user)
  if (isBlocked(line.user) && !revealed) {
    return (
      <p class="notice">
        {say('Message from a blocked user')} <button onClick={() => setRevealed(true)}>{say('Show')}</button>
      </p>
    )
  }
  const mine = line.user === me
  const stream = line.gone ? undefined : line.stream
  const underQuestion = stream && line.replyTo === line.seq - 1
  const continues = follows && !isBlocked(line.user)
  const quote = (of: Line) => (isBlocked(of.user) ? say('Message from a blocked user') : `${nameOf(of.user)}: ${printable(plainText(of, nameOf))}`)
  return (
    <article
      tabIndex={-1}
      class={`message ${continues ? 'follows' : ''} ${mine ? 'mine' : ''} ${line.mentions.includes(me) ? 'mentioned' : ''}`}
      aria-label={`${nameOf(line.user)}, ${timeOf(line.at)}`}
    >
      {!continues && <Avatar user={line.user} />}
      {!continues && (
        <header>
          <strong dir="auto" title={`@${line.user}`}>
            {nameOf(line.user)}
          </strong>{' '}
          <time dateTime={new Date(line.at).toISOString()}>{timeOf(line.at)}</time>
        </header>
      )}
      {line.pinned && !line.gone && (
        <small class="pinned">
          <Icon of="pin" /> {say('Pinned')}
        </small>
      )}
      {line.forwarded && !line.gone && (
        <small class="forwarded" title={`@${line.forwarded.user}`}>
          <Icon of="forward" /> {say('Forwarded from {}', nameOf(line.forwarded.user))} · {whenOf(line.forwarded.at)}
        </small>
      )}
      {line.replyTo && !underQuestion && (
        <button class="answers" onClick={() => go(room.id, answers ?? { seq: line.replyTo! })}>
          {answers ? quote(answers) : `#${line.replyTo}`}
        </button>
      )}
      {stream && <Answer line={line} stream={stream} question={answers} latest={latestAnswer} me={me} room={room} />}
      {!line.gone && line.files.length > 0 && <Files files={line.files} room={room} />}
      <div class="said">
        {line.gone ? <p class="gone">{say('Message deleted')}</p> : !stream && line.text && <Text text={line.text} me={me} mentions={namedIn(line)} />}
        {line.edited && !line.gone && <small>{say('edited')}</small>}
        {mine && <Mark line={line} read={line.seq > 0 && line.seq <= room.readByOthers.value} />}
        {line.state === 'accepted' && <small>{say('Saved on the node, waiting for delivery')}</small>}
        {line.state === 'failed' && (
          <>
            <small>{line.problem}</small>
            <button onClick={() => room.retry(line)}>{say('Try again')}</button>
            <button onClick={() => room.discard(line)}>{say('Discard')}</button>
          </>
        )}
      </div>
      {line.reactions.length > 0 && (
        <ul class="reactions">
          {line.reactions.map((r) => (
            <li key={r.key}>
              <button class={r.mine ? 'mine' : ''} aria-pressed={r.mine} onClick={() => outcome(room.react(line, r.key))}>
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
      {line.seq > 0 && !line.gone && <Actions line={line} room={room} draft={draft} thread={thread} />}
    </article>
  )
}

/** How far a message of the user's own has come. */
function Mark({ line, read }: { line: Line; read: boolean }) {
  const [icon, text] =
    line.state === 'failed'
      ? (['alert', line.problem ?? say('not sent')] as const)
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
