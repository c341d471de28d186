/** Wraps a browser storage that may be forbidden or full. A value that cannot be saved lasts until the page closes. */
function optional(storage: () => Storage) {
  const unsaved = new Map<string, string>()
  return {
    getItem(key: string): string | null {
      try {
        return unsaved.get(key) ?? storage().getItem(key)
      } catch {
        return null
      }
    },
    setItem(key: string, value: string): void {
      try {
        storage().setItem(key, value)
        unsaved.delete(key)
      } catch {
        unsaved.set(key, value)
      }
    },
  }
}

export const localStore = optional(() => localStorage)
export const sessionStore = optional(() => sessionStorage)
