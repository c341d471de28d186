// This module and its imports load with the first call.
import type { Client } from '@starling-im/client'
import { type Call, receiveCall, startCall } from '@starling-im/client/calls'
import type { IncomingCall } from '@starling-im/client/incoming-calls'
import type { ReactNode } from 'react'
import type { Cell } from '../core/store.js'
import { CallPanel } from './panel.js'
import { type CallsState, isJoined } from './provider.js'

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

export function dial(store: Calls, client: Client, room: string, video: boolean): void {
  if (!store.state.calls.some(isJoined)) add(store, startCall(client, room, { video }))
}

export function ring(store: Calls, client: Client, incoming: IncomingCall): void {
  if (store.state.calls.filter(({ state }) => state.phase === 'incoming').length < maxRinging) add(store, receiveCall(client, incoming))
}

export function CallPanels({ store, calls }: { store: Calls; calls: readonly Call[] }): ReactNode {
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
            if (isJoined(call)) for (const other of store.state.calls.filter(isJoined)) if (other !== call) other.hangUp()
          }}
        />
      ))}
    </div>
  )
}
