import { StarlingError, asError } from './errors.js'
import type { Options } from './options.js'
import { type Sendable, freeze, thaw } from './outgoing.js'
import { KeyValueStore } from './storage.js'
import { type Store, defaultStore } from './store.js'

/** The user whose messages are stored. */
interface Owner {
  readonly app: string
  readonly user: string
}

/** Keeps a client's unsent messages in its store. A failure of the store is reported, and never stops a send. */
export class Persistence {
  readonly #owner: Owner
  readonly store: Store | undefined
  readonly #onError: Options['onStorageError']
  readonly #running = new Set<Promise<unknown>>()

  constructor(owner: Owner, { store, storage, onStorageError }: Options) {
    if (store && storage) throw new StarlingError('bad_request', 'connect takes store or storage, but not both')
    this.#owner = owner
    this.store = store ?? (storage ? new KeyValueStore(storage) : defaultStore())
    this.#onError = onStorageError
  }

  /** The owner of the messages that wait for uploads, which `load` must not return. The number is the version of their format. */
  get uploadsOwner(): string {
    return `uploads.1${this.#key()}`
  }

  /** Resolves with whether the store has the message. */
  async save(body: Sendable, place: number): Promise<boolean> {
    const message = { key: this.#key(body.value.room, body.value.clientMsgId), owner: this.#key(), place }
    return await this.run('store a message', (store) => store.put({ ...message, frame: freeze(body) }).then(() => true)) ?? false
  }

  remove(room: string, id: string): void {
    this.#delete(this.#key(room, id))
  }

  /** Returns the stored messages in send order, and removes those that are damaged. */
  async load(): Promise<{ body: Sendable; place: number }[]> {
    const stored = await this.run('read the stored messages', (store) => store.all(this.#key())) ?? []
    return stored.sort((a, b) => a.place - b.place).flatMap(({ key, frame, place }) => {
      try {
        return { body: thaw(frame), place }
      } catch (cause) {
        this.#report(`read the stored message ${key}`, cause)
        this.#delete(key)
        return []
      }
    })
  }

  /** Removes all of the user's messages. It rejects if the store fails. */
  async clear(): Promise<void> {
    await this.flush()
    for (const owner of [this.#key(), this.uploadsOwner]) {
      for (const { key } of await this.store?.all(owner) ?? []) await this.store?.delete(key)
    }
  }

  /** Resolves when all operations so far have ended. */
  async flush(): Promise<void> {
    await Promise.all(this.#running)
  }

  #delete(key: string): void {
    void this.run('remove a stored message', (store) => store.delete(key))
  }

  #key(...message: string[]): string {
    return JSON.stringify([this.#owner.app, this.#owner.user, ...message])
  }

  /** Runs an operation on the store. After a failure, it resolves with undefined. */
  run<T>(action: string, operation: (store: Store) => Promise<T>): Promise<T | undefined> {
    const result: Promise<T | undefined> = new Promise<T | undefined>((resolve) => resolve(this.store && operation(this.store)))
      .catch((cause) => void this.#report(action, cause))
      .finally(() => this.#running.delete(result))
    this.#running.add(result)
    return result
  }

  #report(action: string, cause: unknown): void {
    const error = new StarlingError('internal', `cannot ${action}: ${asError(cause).message}`, { cause })
    queueMicrotask(() => this.#onError?.(error)) // a callback that throws must not affect the client
  }
}
