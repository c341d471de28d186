import { useRef } from 'preact/hooks'
import type { Chat, Marks } from '../chat'
import { say } from '../words'
import { Icon } from './icon'

const deeds: [mark: keyof Marks, set: string, unset: string][] = [
  ['pinned', 'Pin to top', 'Unpin'],
  ['muted', 'Mute', 'Unmute'],
  ['archived', 'Archive', 'Unarchive'],
]

/** How the user wants to see a conversation. */
export function MarksMenu({ chat, room }: { chat: Chat; room: string }) {
  const menu = useRef<HTMLDivElement>(null)
  const is = chat.conversations.value.find((c) => c.room === room)
  return (
    <>
      <button class="icon" popovertarget="marks" title={say('More')} aria-label={say('More')}>
        <Icon of="more" />
      </button>
      <div ref={menu} id="marks" class="menu" popover="auto">
        {deeds.map(([mark, set, unset]) => (
          <button
            key={mark}
            onClick={() => {
              chat.mark(room, mark, !is?.[mark])
              menu.current!.hidePopover()
            }}
          >
            {say(is?.[mark] ? unset : set)}
          </button>
        ))}
      </div>
    </>
  )
}
