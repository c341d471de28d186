import { reasonOf, throwIfAborted } from './abort.js'

/** A typed event emitter. `Events` maps each event name to the type of its value. */
export class Emitter<Events extends object> {
  readonly #listeners = new Map<keyof Events, Set<(value: never) => void>>()

  /** Adds a listener and returns a function that removes it. */
  on<Name extends keyof Events>(name: Name, listener: (value: Events[Name]) => void): () => void {
    const all = this.#listeners.get(name) ?? new Set()
    this.#listeners.set(name, all.add(listener))
    return () => void all.delete(listener)
  }

  /** Waits for the next event with this name. If the signal aborts first, it rejects with the signal's reason. */
  once<Name extends keyof Events>(name: Name, signal?: AbortSignal): Promise<Events[Name]> {
    return new Promise((resolve, reject) => {
      throwIfAborted(signal)
      const end = () => {
        off()
        signal?.removeEventListener('abort', abort)
      }
      const abort = () => { end(); reject(reasonOf(signal)) }
      const off = this.on(name, (value) => { end(); resolve(value) })
      signal?.addEventListener('abort', abort)
    })
  }

  /** @internal */
  emit<Name extends keyof Events>(name: Name, value: Events[Name]): void {
    for (const listener of [...(this.#listeners.get(name) ?? [])]) {
      try {
        (listener as (value: Events[Name]) => void)(value)
      } catch (e) {
        reportLater(e) // the others are called all the same
      }
    }
  }
}

/** Throws where no caller is in between: browsers and Node report it. */
function reportLater(e: unknown): void {
  queueMicrotask(() => { throw e })
}
