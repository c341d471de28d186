/** An unsent message in a {@link Store}. */
export interface Stored {
  /** The unique key. */
  key: string
  /** Identifies the app and the user. */
  owner: string
  /** Sorts the messages in send order. */
  place: number
  /** The encoded message. */
  frame: Uint8Array
}

/** Stores unsent messages, so that they survive a page reload or a restart. */
export interface Store {
  /** Returns all messages of an owner, in any order. */
  all(owner: string): Promise<Stored[]>
  /** Adds a message, or replaces the one with the same key. */
  put(message: Stored): Promise<void>
  /** Removes a message. */
  delete(key: string): Promise<void>
}

/** The store of browsers. Elsewhere messages are kept as long as the process lives, if one is not given another. */
export function defaultStore(): Store | undefined {
  try {
    return new IndexedDBStore()
  } catch {
    return undefined // IndexedDB is missing, or forbidden as in a sandboxed iframe
  }
}

/** A {@link Store} that uses IndexedDB. It is the default in browsers. */
export class IndexedDBStore implements Store {
  readonly #db: Promise<IDBDatabase>

  constructor(name = 'starling') {
    const opening = indexedDB.open(name, 1)
    opening.onupgradeneeded = () => opening.result.createObjectStore('outbox', { keyPath: 'key' }).createIndex('owner', 'owner')
    this.#db = result(opening)
    this.#db.catch(() => {}) // each method reports the failure
  }

  async all(owner: string): Promise<Stored[]> {
    return result((await this.#outbox('readonly')).index('owner').getAll(owner))
  }

  async put(message: Stored): Promise<void> {
    await result((await this.#outbox('readwrite')).put(message))
  }

  async delete(key: string): Promise<void> {
    await result((await this.#outbox('readwrite')).delete(key))
  }

  async #outbox(mode: IDBTransactionMode): Promise<IDBObjectStore> {
    return (await this.#db).transaction('outbox', mode).objectStore('outbox')
  }
}

function result<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })
}
