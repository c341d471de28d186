import { type ReactNode, useCallback, useState } from 'react'

/** Returns a function that runs an action, and the error of the last one. */
export function useAction(): [run: (action: () => unknown) => Promise<void>, error: Error | undefined] {
  const [error, setError] = useState<Error>()
  const run = useCallback(async (action: () => unknown) => {
    setError(undefined)
    try {
      await action()
    } catch (cause) {
      setError(cause as Error)
    }
  }, [])
  return [run, error]
}

export function Problem({ error }: { error: Error | undefined }): ReactNode {
  return (
    error && (
      <p className="starling-problem" role="alert">
        {error.message}
      </p>
    )
  )
}
