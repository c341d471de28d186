import type { Channel } from '@starling-im/client/channels'
import { type ReactNode, useState } from 'react'
import { useLabels } from '../components/labels.js'
import { Problem, useAction } from '../components/problem.js'
import { useChannels } from '../hooks/channels.js'
import { usePermissions } from '../hooks/permissions.js'
import { connected, useClient } from '../hooks/provider.js'
import { ChannelOption, nameOfChannel } from '../shell/channel-option.js'
import type { Parts } from '../ui/components.js'
import { Dialog, moveFocus } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'
import { NewChannel } from './index.js'

export function ChannelBrowser({ onOpen }: Parts['ChannelBrowser']): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { show } = useOverlays()
  const may = usePermissions()
  const [typed, setTyped] = useState('')
  const { channels, loading, hasMore, incomplete, error, loadMore } = useChannels(typed)
  const [run, joinError, busy] = useAction()
  const open = (room: string) => {
    show()
    onOpen(room)
  }
  const join = (room: string, dialog: Element | null) =>
    run(async () => {
      await connected(client).room(room).join().committed
      if (dialog?.isConnected) open(room)
    })
  const archivedLast = [...channels].sort((a, b) => Number(!!a.archived) - Number(!!b.archived))
  const empty = channels.length === 0 && !hasMore && !error
  return (
    <Dialog title={labels.channels}>
      <fieldset className="starling-destinations" onKeyDown={moveFocus}>
        <input
          type="search"
          className="starling-input"
          data-autofocus
          maxLength={100}
          placeholder={labels.findChannel}
          aria-label={labels.findChannel}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
        <div className="starling-channels">
          <ul>
            {archivedLast.map((channel) => (
              <ChannelRow key={channel.room} channel={channel} onOpen={open} onJoin={may.join && !busy ? join : undefined} />
            ))}
          </ul>
          {hasMore && (
            <button type="button" className="starling-link" onClick={loadMore}>
              {labels.moreConversations}
            </button>
          )}
          <p className="starling-empty" role="status">
            {loading ? labels.loading : incomplete ? labels.channelsIncomplete : empty && labels.noChannels}
          </p>
        </div>
      </fieldset>
      <Problem error={error ?? joinError} />
      {may.create && (
        <button type="button" className="starling-button" onClick={() => show(<NewChannel name={typed} onCreated={onOpen} />)}>
          {labels.createChannel}
        </button>
      )}
    </Dialog>
  )
}

interface RowProps {
  channel: Channel
  onOpen(room: string): void
  onJoin?(room: string, dialog: Element | null): void
}

function ChannelRow({ channel, onOpen, onJoin }: RowProps): ReactNode {
  const labels = useLabels()
  return (
    <li className="starling-inline">
      <ChannelOption channel={channel} onClick={() => onOpen(channel.room)} />
      {channel.joined && <span className="starling-hint">{labels.joined}</span>}
      {!channel.joined && !channel.archived && (
        <button
          type="button"
          className="starling-button"
          data-variant="quiet"
          aria-label={labels.joinChannel(nameOfChannel(channel))}
          disabled={!onJoin}
          onClick={(event) => onJoin?.(channel.room, event.currentTarget.closest('dialog'))}
        >
          {labels.join}
        </button>
      )}
    </li>
  )
}
