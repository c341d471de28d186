import { type ApiError, call } from '../api'
import { bytes, dateTime } from '../format'
import { useQuery } from '../query'
import type { Attachment, Message } from '../schema'
import { show } from '../ui/dialog'
import { Loaded } from '../ui/page'
import { t } from '../words'
import { UserLink } from './links'
import { roomName, userName } from './names'

interface Props {
  app: string
  of: Message
}

/** Reports do not list a message's mentions, so a UUID after an @ also counts as one. */
function withNames(app: string, { content = '', mentions }: Message) {
  const listed = (mentions?.users ?? []).map((user) => user.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  const mention = new RegExp(`@(${[...listed, '[0-9a-fA-F-]{36}'].join('|')})(?![\\w-])`, 'g')
  return content.replace(mention, (_, user: string) => `@${userName(app, user)}`)
}

/** A message of the type file has its one file as its content. */
function partsOf(app: string, message: Message): [text: string, files: Attachment[]] {
  const files = message.attachments ?? []
  if (message.type === 'file') {
    try {
      const { file_id: fileId, name, size } = JSON.parse(message.content ?? '')
      if (typeof fileId === 'string') return ['', [{ fileId, name: String(name ?? ''), size: String(Number(size) || 0) }, ...files]]
    } catch {
      // It is shown as text.
    }
  }
  return [withNames(app, message), files]
}

export function MessageBody({ app, of }: Props) {
  if (of.gone) return <i>{t('Deleted or expired')}</i>
  const [text, files] = partsOf(app, of)
  return (
    <>
      <bdi class="verbatim">{text}</bdi>
      {files.length > 0 && (
        <ul class="files">
          {files.map((file, i) => (
            <FileLink key={i} app={app} room={of.room} file={file} />
          ))}
        </ul>
      )}
    </>
  )
}

/** In milliseconds. The node's URLs last five minutes. */
const renewInterval = 240_000

function FileLink({ app, room, file: { fileId, name, size } }: { app: string; room?: string; file: Attachment }) {
  const { data, error } = useQuery(() => call('MessageService/GetFile', { room, fileId }, app), [room, fileId], renewInterval)
  const picture = data?.thumbnail ?? (data?.width ? data.url : undefined)
  const label = <bdi>{name || t('File')}</bdi>
  return (
    <li>
      {data && !error ? (
        <a href={data.url} target="_blank" rel="noreferrer">
          {picture && <img src={picture} alt="" />}
          {label}
        </a>
      ) : (
        label
      )}
      <small class="below">{(error as ApiError | undefined)?.status === 404 ? t('Deleted or expired') : (error?.message ?? bytes(size))}</small>
    </li>
  )
}

export const Quote = ({ app, of, current }: Props & { current?: boolean }) => (
  <blockquote aria-current={current}>
    <small>
      <UserLink app={app} user={of.user} /> · {dateTime(of.time)}
    </small>
    <MessageBody app={app} of={of} />
  </blockquote>
)

export const isMessage = (m: Message) => m.kind === 'KIND_MESSAGE' || m.kind === 'KIND_ACTION'

/** The context has this many messages, besides the root of a thread. */
const contextSize = 30

async function loadContext(app: string, { room, seq }: Message): Promise<Message[]> {
  const message = await call('MessageService/GetMessage', { room, seq }, app)
  const thread = message.thread ?? (message.replies ? seq : undefined)
  const { messages = [] } = await call('MessageService/ListMessages', { room, thread, aroundSeq: seq, pageSize: contextSize }, app)
  // The root may have expired.
  const root = thread && (await call('MessageService/GetMessage', { room, seq: thread }, app).catch(() => undefined))
  return [...(root ? [root] : []), ...messages.filter((m) => isMessage(m) && m.seq !== thread)]
}

function Context({ app, of }: Props) {
  const context = useQuery(() => loadContext(app, of))
  return (
    <div class="context">
      <Loaded query={context}>{(messages) => messages.map((m) => <Quote key={m.seq} app={app} of={m} current={m.seq === of.seq} />)}</Loaded>
    </div>
  )
}

/** Shows a message in its thread, or else among its neighbors in the room. */
export const showContext = (app: string, message: Message) => show(roomName(app, message.room), <Context app={app} of={message} />)
