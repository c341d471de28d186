// The administration of a team. It loads on demand.
import { Dialog } from '@starling-im/react'
import { type ReactNode, useState } from 'react'
import { ChannelList } from './admin-channels'
import { InviteList } from './admin-invite'
import type { Open } from './admin-parts'
import { PeopleList } from './admin-people'
import { say } from './admin-words'

/** An imported style sheet would become part of the first load. */
const style = `
.starling-dialog:has(.admin) { width: min(640px, 100vw - 24px) }
.admin { display: grid; grid-template-columns: minmax(0, 1fr); gap: 12px; overflow-wrap: anywhere }
.admin .starling-tabs { padding: 0 }
.admin h3 { font-size: 1em; font-weight: 600 }
.admin select { flex: none; width: auto }
.admin li { min-height: 46px }
.admin .starling-option { padding-inline: 0 }
.admin .starling-browse { padding-block: 10px 0 }
.admin .starling-buttons { flex-wrap: wrap }
.admin .starling-channels.short { height: auto; max-height: 32dvh }
.admin .person { flex-wrap: wrap; gap: 0 8px }
.admin .person > .starling-option { flex: 1 1 220px; min-width: 0; width: auto }
.admin-actions { display: flex; flex-wrap: wrap; gap: 6px; align-items: center; margin-inline-start: auto }
.admin-actions .starling-button { padding-inline: 10px; font-size: 0.9em }
.admin-lines { display: flex; flex: 1; flex-direction: column; align-items: start; min-width: 0; padding-block: 4px }
.admin-lines > :not(:first-child), .admin .skipped { font-size: 0.9em }
.admin-lines > * { max-width: 100% }
.admin-columns { display: flex; flex-wrap: wrap; gap: 4px 8px; min-width: 0; margin: 0; padding: 0; border: 0; font-size: 0.9em }
.admin-columns legend { padding: 0; font-weight: 600 }
.admin-columns > b { flex: 100% }
.admin-columns label { flex: 1 1 28%; min-width: 0 }
.admin-columns label:nth-of-type(-n + 2) { flex-basis: 45% }
.admin .invitees label { align-items: center }
.admin .skipped { max-height: 16dvh; overflow-y: auto }
.admin .skipped li { min-height: 0 }
.admin.picker .starling-channels { height: auto; max-height: 28dvh }
.admin.picker li { min-height: 0 }
.admin.picker label { padding-block: 6px }
.admin textarea { height: auto; resize: vertical }
`

const tabs = ['People', 'Channels'] as const

/** The lists of people and channels, or in their place the view that one of them has opened. */
export function Administration({ inviting }: { inviting?: boolean }): ReactNode {
  const [tab, setTab] = useState<(typeof tabs)[number]>('People')
  const open: Open = (next) => setView(next)
  const [view, setView] = useState<ReactNode>(inviting ? <InviteList open={open} /> : undefined)
  return (
    <>
      <style>{style}</style>
      {view ?? (
        <Dialog title={say('Administration')}>
          <div className="admin">
            <div className="starling-tabs">
              {tabs.map((name) => (
                <button key={name} aria-pressed={name === tab} onClick={() => setTab(name)}>
                  {say(name)}
                </button>
              ))}
            </div>
            {tab === 'People' ? <PeopleList open={open} /> : <ChannelList open={open} />}
          </div>
        </Dialog>
      )}
    </>
  )
}
