/** An immutable state with change listeners. */
export class Store<State extends object> {
  #state: State
  readonly #listeners = new Set<() => void>()

  constructor(state: State) {
    this.#state = state
  }

  get state(): State {
    return this.#state
  }

  /** Adds a listener, and returns a function that removes it. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  protected update(change: Partial<State>): void {
    this.#state = { ...this.#state, ...change }
    for (const listener of [...this.#listeners]) listener()
  }
}

/** Whether a subscription ended because its cursor is no longer valid. The history must then be loaded again. */
export const needsReload = ({ code }: { code: string }): boolean => code === 'too_far' || code === 'epoch_changed'
