import type { Channel } from '@starling-im/client/channels'
import type { ReactNode } from 'react'
import { Icon } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import { shortId } from '../core/names.js'
import { printable } from '../core/text.js'

export const nameOfChannel = ({ room, title = '' }: Channel): string => printable(title) || shortId(room)

/** A public channel in a list. */
export function ChannelOption({ channel, onClick }: { channel: Channel; onClick(): void }): ReactNode {
  const labels = useLabels()
  const { members, topic = '', archived } = channel
  const details = [archived && labels.archived, members && labels.memberCount(members), printable(topic)]
  return (
    <button type="button" className="starling-option" onClick={onClick}>
      <span className="starling-tool">
        <Icon name={archived ? 'archive' : 'hash'} />
      </span>
      <span className="starling-lines">
        <bdi className="starling-title">{nameOfChannel(channel)}</bdi>
        <span className="starling-preview">{details.filter(Boolean).join(' · ')}</span>
      </span>
    </button>
  )
}
