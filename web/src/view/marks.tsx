import type { Marks, Room } from '../chat'
import { say } from '../words'
import { Menu, type MenuItem, anchorOf } from './dialog'
import { IconButton, type IconName } from './icon'
import { usePage } from './page'
import { blockItem } from './safety'

const marks: [mark: keyof Marks, icon: IconName, set: string, unset: string][] = [
  ['pinned', 'up', 'Pin to top', 'Unpin'],
  ['muted', 'bell', 'Mute', 'Unmute'],
  ['archived', 'archive', 'Archive', 'Unarchive'],
]

/** How the user wants to see a conversation. */
export function MarksMenu({ room }: { room: Room }) {
  const page = usePage()
  const open = (e: Event) => {
    const is = page.chat.describe(room.id)
    const items = marks.map(
      ([mark, icon, set, unset]): MenuItem => ({ icon, label: say(is[mark] ? unset : set), run: () => page.chat.mark(room.id, mark, !is[mark]) }),
    )
    if (room.other) items.push(blockItem(page, room.other))
    page.show(<Menu anchor={anchorOf(e)} items={items} />)
  }
  return <IconButton of="more" label={say('More')} onClick={open} />
}
