import { setImmediate as nextTurn } from 'node:timers/promises'

/** A `Storage` like AsyncStorage. A write takes longer than a removal, so that unordered operations would swap. */
export class SlowStorage {
  values = new Map()
  async getAllKeys() { return [...this.values.keys()] }
  async getItem(key) { return this.values.get(key) ?? null }
  async removeItem(key) { this.values.delete(key) }
  async setItem(key, value) {
    if (typeof value !== 'string') throw new TypeError(`the value of ${key} is not a string`)
    await nextTurn()
    await this.blocked
    this.values.set(key, value)
  }
}
