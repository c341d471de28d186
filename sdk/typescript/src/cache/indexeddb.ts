import type { Storage } from '../starling.js'

/**
 * @internal A `Storage` in one IndexedDB database. It opens the database on demand, also after the browser has closed it.
 * Only `setItem` creates it, so that an open cache does not bring it back after another tab has cleared it.
 */
export class IndexedDBStorage implements Storage {
  #db: Promise<IDBDatabase | undefined> | undefined

  constructor(private readonly name: string) {}

  async getAllKeys(): Promise<string[]> {
    return (await this.#run('readonly', (store) => store.getAllKeys()))?.map(String) ?? []
  }

  getItem(key: string): Promise<string | undefined> {
    return this.#run('readonly', (store) => store.get(key))
  }

  setItem(key: string, value: string): Promise<unknown> {
    return this.#run('readwrite', (store) => store.put(value, key), true)
  }

  removeItem(key: string): Promise<unknown> {
    return this.#run('readwrite', (store) => store.delete(key))
  }

  /** Deletes the database. Other tabs close their connections for that. */
  async destroy(): Promise<void> {
    await resultOf(indexedDB.deleteDatabase(this.name))
  }

  close(): void {
    this.#db?.then((db) => db?.close(), () => {})
    this.#db = undefined
  }

  async #open(create: boolean): Promise<IDBDatabase | undefined> {
    const opening = indexedDB.open(this.name)
    let missing = false
    opening.onupgradeneeded = () => {
      missing = !create
      if (missing) opening.transaction!.abort()
      else opening.result.createObjectStore('values')
    }
    const db = await resultOf(opening).catch((e) => (missing ? undefined : Promise.reject(e)))
    if (db) db.onversionchange = db.onclose = () => this.close()
    return db
  }

  async #run<T>(mode: IDBTransactionMode, operation: (store: IDBObjectStore) => IDBRequest<T>, create = false): Promise<T | undefined> {
    try {
      this.#db ??= this.#open(create)
      const db = await this.#db
      if (!db) return void this.close()
      const transaction = db.transaction('values', mode)
      const request = operation(transaction.objectStore('values'))
      return await new Promise((resolve, reject) => {
        transaction.oncomplete = () => resolve(request.result)
        transaction.onabort = () => reject(transaction.error)
      })
    } catch (e) {
      this.close()
      throw e
    }
  }
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })
}
