// React Native's AbortSignal has no `reason` and no `throwIfAborted`. The SDK uses these functions instead.

/** @internal Returns why a signal has aborted. */
export function reasonOf(signal: AbortSignal | undefined): unknown {
  return signal?.reason ?? Object.assign(new Error('the operation was aborted'), { name: 'AbortError' })
}

/** @internal Throws the reason of a signal that has aborted. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw reasonOf(signal)
}

/** @internal Returns a controller whose signal has the `reason` that was passed to `abort`, in every runtime. */
export function abortController(): AbortController {
  const controller = new AbortController()
  const signal: { aborted: boolean; reason?: unknown } = controller.signal
  if ('reason' in signal) return controller
  const abort = controller.abort.bind(controller)
  controller.abort = (reason) => {
    if (!signal.aborted) signal.reason = reason
    abort()
  }
  return controller
}
