// This module and its imports load with the first call.
import type { Client } from '@starling-im/client'
import { type Call, receiveCall, startCall } from '@starling-im/client/calls'
import { joinGroupCall } from '@starling-im/client/group-calls'
import type { IncomingCall } from '@starling-im/client/incoming-calls'
import { type ReactNode, useContext } from 'react'
import type { Cell } from '../core/store.js'
import type { defaultLabels } from '../labels/en.js'
import { GroupCallPanel } from './group/panel.js'
import { groupLabelsOf } from './group/texts.js'
import { CallPanel } from './panel.js'
import { type CallKind, type CallsState, isBusy, isJoined, StartContext } from './provider.js'

export { OpenCallBanner, OpenCallPreview } from './group/people.js'

type Calls = Cell<CallsState>

/** The most calls that ring at once. Further ones become missed calls. */
const maxRinging = 3

const remove = (store: Calls, call: Call) => store.update({ calls: store.state.calls.filter((other) => other !== call) })

function add(store: Calls, call: Call): void {
  let joined = isJoined(call)
  store.update({ calls: [call, ...store.state.calls.filter(({ state }) => state.phase !== 'ended')] })
  call.onChange(({ phase, problem }) => {
    joined ||= isJoined(call)
    if (phase === 'ended' && !(problem && joined))
      remove(store, call) // a problem stays until the user has read it
    else store.update({})
  })
}

function join(store: Calls, client: Client, room: string): void {
  const group = joinGroupCall(client, room)
  store.update({ group })
  group.onChange(({ reason }) => store.update(reason === 'left' ? { group: undefined } : {}))
}

interface Feedback {
  labels: typeof defaultLabels
  toast(text: string): void
}

export function dial(store: Calls, client: Client, room: string, kind: CallKind, { labels, toast }: Feedback): void {
  const { busy, offline } = groupLabelsOf(labels)
  if (isBusy(store.state)) toast(busy)
  else if (kind !== 'group') add(store, startCall(client, room, { video: kind === 'video' }))
  else if (client.state !== 'connected') toast(offline)
  else join(store, client, room)
}

export function ring(store: Calls, client: Client, incoming: IncomingCall): void {
  if (store.state.calls.filter(({ state }) => state.phase === 'incoming').length < maxRinging) add(store, receiveCall(client, incoming))
}

export function CallPanels({ store, calls, group }: CallsState & { store: Calls }): ReactNode {
  const start = useContext(StartContext)
  const current = calls.find(isJoined)
  // If both users call at once, the user's own call answers the other.
  const shown = calls.filter((call) => isJoined(call) || call.room !== current?.room)
  return (
    <div className="starling-calls">
      {shown.map((call) => (
        <CallPanel
          key={`${call.incoming?.seq} ${call.room}`}
          call={call}
          state={call.state}
          onClose={() => remove(store, call)}
          onAnswer={async (video) => {
            await call.answer({ video })
            if (!isJoined(call)) return
            for (const other of store.state.calls.filter(isJoined)) if (other !== call) other.hangUp()
            store.state.group?.leave()
          }}
        />
      ))}
      {group && (
        <GroupCallPanel
          key={group.room}
          call={group}
          state={group.state}
          onClose={() => store.update({ group: undefined })}
          onRejoin={() => start?.(group.room, 'group')}
        />
      )}
    </div>
  )
}
