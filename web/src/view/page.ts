import { type ComponentChild, createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { Chat, Position } from '../chat'

/** What every part of the page can use. */
export interface Page {
  chat: Chat
  /** Opens a room, at a message if one is given. '' returns to the list. */
  go(room: string, to?: Position): void
  /** Shows a dialog or a menu in place of the current one. Without an argument, it closes that. */
  show(dialog?: ComponentChild): void
  /** Shows a short status message. */
  toast(text: string): void
  /** Opens the message search, for one room or for all. */
  search(query: string, room?: string): void
}

export const PageContext = createContext<Page | undefined>(undefined)

export const usePage = () => useContext(PageContext)!

/** Returns a function that gives a user's display name. The component renders again when a name changes. */
export function useNames() {
  const { users } = usePage().chat
  return (id: string) => users.get(id).name
}

/** Returns a function that shows the outcome of an action: its error, or the text `done`. */
export function useOutcome() {
  const { toast } = usePage()
  return (action: Promise<unknown>, done = '') =>
    void action.then(
      () => done && toast(done),
      (e: Error) => toast(e.message),
    )
}
