import { useSignal } from '@preact/signals'
import type { Line, Room } from '../chat'
import { plainText } from '../lines'
import { say } from '../words'
import { copyText } from './clipboard'
import type { Draft } from './composer'
import { Menu, type MenuItem, anchorOf } from './dialog'
import { EmojiPicker } from './emoji'
import { Forward } from './forward'
import { IconButton } from './icon'
import { useOutcome, usePage } from './page'
import { Report, blockItem } from './safety'

const quickReactions = ['👍', '❤️', '😂', '🎉', '😮', '😢']

interface Props {
  line: Line
  room: Room
  draft?: (d: Draft) => void
  thread?: (line: Line) => void
}

/** What can be done with a message; shown when it is pointed at or has the focus. */
export function Actions({ line, room, draft, thread }: Props) {
  const page = usePage()
  const { chat, show, toast } = page
  const outcome = useOutcome()
  const mine = line.user === chat.me
  const choosing = useSignal(false)
  const toggle = (e: Event) => {
    ;(e.currentTarget as Element).closest('article')!.focus() // the buttons are there as long as something in the message has the focus
    choosing.value = !choosing.value
  }
  const react = (key: string) => outcome(room.react(line, key))
  const copy = async () => toast(say((await copyText(plainText(line, (id) => chat.users.get(id).name))) ? 'Copied' : 'Not copied'))
  const more = (e: Event) => {
    const items: MenuItem[] = [{ icon: 'copy', label: say('Copy text'), run: copy }]
    if (line.stream?.stored.state !== 'open') items.push({ icon: 'forward', label: say('Forward'), run: () => show(<Forward from={room.id} line={line} />) })
    if (room.rights.peek().pin) {
      items.push({
        icon: line.pinned ? 'unpin' : 'pin',
        label: say(line.pinned ? 'Unpin message' : 'Pin message'),
        run: () => outcome(room.pin(line, !line.pinned)),
      })
    }
    if (!mine) items.push({ icon: 'flag', label: say('Report'), run: () => show(<Report room={room} line={line} />) }, blockItem(page, line.user))
    show(<Menu anchor={anchorOf(e)} items={items} />)
  }
  return (
    <span class="deeds" role="group" aria-label={line.text.slice(0, 40) || line.files[0]?.name}>
      {choosing.value ? (
        <>
          {quickReactions.map((key, i) => (
            <button
              key={key}
              ref={i === 0 ? focus : undefined}
              onClick={(e) => {
                toggle(e)
                react(key)
              }}
            >
              {key}
            </button>
          ))}
          <IconButton
            of="add"
            label={say('More emoji')}
            onClick={(e) => {
              show(<EmojiPicker anchor={anchorOf(e)} choose={react} />)
              toggle(e)
            }}
          />
        </>
      ) : (
        <>
          <IconButton of="react" label={say('React')} onClick={toggle} />
          {draft && <IconButton of="reply" label={say('Reply')} onClick={() => draft({ replyTo: line })} />}
          {thread && <IconButton of="thread" label={say('Reply in thread')} onClick={() => thread(line)} />}
          {mine && draft && line.editable && <IconButton of="edit" label={say('Edit')} onClick={() => draft({ edits: line })} />}
          {mine && <IconButton of="trash" danger label={say('Delete')} onClick={() => outcome(room.recall(line))} />}
          <IconButton of="more" label={say('More actions')} onClick={more} />
        </>
      )}
    </span>
  )
}

const focus = (button: HTMLButtonElement | null) => button?.focus()
