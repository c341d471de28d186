import { useEffect } from 'react'
import { clearDrafts } from '../compose/drafts.js'
import { useSession } from '../hooks/provider.js'

/** Has a sign-out delete the drafts in a storage, by default `sessionStorage`, even if the component is gone by then. */
export function useSignOutCleanup(storage?: Storage | null): void {
  const { signOutCleanup } = useSession()
  useEffect(() => void signOutCleanup.set(storage, () => clearDrafts(storage ?? undefined)), [signOutCleanup, storage])
}
