import { replaceMentions } from './core'

/** The mentions of one draft. The writer sees display names, and the message stores IDs, so that it follows later renames. */
export class DraftMentions {
  readonly #ids = new Map<string, string>()

  /** Returns what to write after the `@`: the name, or the ID if the draft already uses that name for someone else. */
  add(id: string, name: string): string {
    const label = (this.#ids.get(name) ?? id) === id && !name.includes('`') ? name : id
    this.#ids.set(label, id)
    return label
  }

  /** Returns the text to store, and the added users whom it still mentions. */
  resolve(draft: string): { text: string; ids: string[] } {
    const ids = new Set<string>()
    const text = replaceMentions(draft, this.#ids.keys(), (label) => {
      ids.add(this.#ids.get(label)!)
      return this.#ids.get(label)!
    })
    return { text, ids: [...ids] }
  }

  clear() {
    this.#ids.clear()
  }
}
