import type { StarlingError } from '@starling-im/client'
import { type ReactNode, useRef } from 'react'
import { useLabels } from '../components/labels.js'
import { markAllRead, type Shown } from '../core/mark-all.js'
import { inboxes, useConversations } from '../hooks/conversations.js'
import { useFollowedThreads } from '../hooks/followed-threads.js'
import { connected, useClient } from '../hooks/provider.js'
import { FormDialog } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'

interface Lists extends Shown {
  /** One of the lists could not be loaded. */
  incomplete: boolean
}

export function MarkAllReadDialog(): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { attempt } = useOverlays()
  const shown = useShown()
  const markAll = async (shown: Lists) => {
    const failed = await markAllRead(connected(client), shown).catch(() => 1)
    if (failed > 0 || shown.incomplete) throw new Error(labels.markAllReadFailed)
  }
  // Hundreds of marks take a while, so the dialog closes at once and a toast has the outcome.
  const start = () => void (shown && attempt(() => markAll(shown), labels.markedAllRead))
  return (
    <FormDialog title={labels.markAllRead} submit={labels.markAllRead} disabled={!shown} onSubmit={start}>
      <p>{labels.markAllReadWarning}</p>
    </FormDialog>
  )
}

/** Returns the lists as they were when the dialog opened, or as soon as a node had sent them. */
function useShown(): Lists | undefined {
  const { conversations } = useConversations()
  const { threads, loading, error } = useFollowedThreads()
  const inbox = inboxes.peek(useClient())
  const shown = useRef<Lists>(undefined)
  const isLoaded = inbox && !inbox.state.loading && !inbox.state.cached && !loading
  const lacksThreads = !!error && (error as StarlingError).code !== 'unsupported'
  if (isLoaded) shown.current ??= { conversations, secondPage: inbox.secondPage, threads, incomplete: lacksThreads || !!inbox.state.error }
  return shown.current
}
