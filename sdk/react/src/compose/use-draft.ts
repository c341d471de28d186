import { useContext, useMemo, useSyncExternalStore } from 'react'
import { useSession } from '../hooks/provider.js'
import { useBeforePaint } from '../ui/effects.js'
import { DraftStorageContext } from '../ui/provider.js'
import { useSignOutCleanup } from '../ui/sign-out.js'
import { tryStorage } from '../ui/storage.js'
import { type Draft, type DraftState, draftOf, emptyDraft } from './drafts.js'

function useDraftStore<T>(room: string, thread: number, select: (state: DraftState) => T): [Draft, T, Storage | undefined] {
  const { owner } = useSession()
  const chosen = useContext(DraftStorageContext)
  const storage = chosen === null || !owner ? undefined : (chosen ?? tryStorage(() => sessionStorage))
  const draft = useMemo(() => draftOf(owner, room, thread, storage), [owner, room, thread, storage])
  const subscribe = useMemo(() => draft.subscribe.bind(draft), [draft])
  return [
    draft,
    useSyncExternalStore(
      subscribe,
      () => select(draft.state),
      () => select(emptyDraft),
    ),
    storage,
  ]
}

/** Returns the draft of a room or a thread, for a composer. While one is mounted, the list offers Reply and Edit and accepts dropped files. */
export function useDraft(room: string, thread = 0): [state: DraftState, draft: Draft] {
  const [draft, state, storage] = useDraftStore(room, thread, (state) => state)
  useSignOutCleanup() // a UIProvider, if there is one, covers its own storage
  useBeforePaint(() => draft.mount(storage), [draft, storage])
  return [state, draft]
}

/** Returns the draft if a composer shows it. Typing does not render the caller again. */
export function useComposerDraft(room: string, thread = 0): Draft | undefined {
  const [draft, shown] = useDraftStore(room, thread, (state) => state.composers > 0)
  return shown ? draft : undefined
}
