/** The most messages for which a tab keeps others from alerting. The oldest go first. */
const maxClaims = 100

/** Decides which tab alerts for a message, by a Web Lock. Over plain HTTP there are none, and each tab decides alone. */
export class Claims {
  readonly #held = new Map<string, () => void>()

  /** Returns whether this is the first claim of a name. */
  async claim(name: string): Promise<boolean> {
    if (this.#held.has(name)) return false
    const released = new Promise<void>((release) => this.#held.set(name, release))
    this.release(maxClaims)
    if (!navigator.locks) return true
    return new Promise((resolve) => {
      const hold = (lock: Lock | null) => {
        resolve(!!lock)
        return lock && released
      }
      navigator.locks.request(name, { ifAvailable: true }, hold).catch(() => resolve(true))
    })
  }

  /** Releases all but the latest claims. */
  release(keep = 0): void {
    for (const [name, release] of this.#held) {
      if (this.#held.size <= keep) return
      this.#held.delete(name)
      release()
    }
  }
}
