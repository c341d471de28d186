import { useState } from 'preact/hooks'

/** Does what may be refused, and says why it was. */
export function useDeed() {
  const [problem, tell] = useState('')
  const [busy, setBusy] = useState(false)
  const run = async (deed: () => Promise<void>) => {
    tell('')
    setBusy(true)
    await deed().catch((err: Error) => tell(err.message))
    setBusy(false)
  }
  return { problem, busy, run }
}
