import { type Signal, signal } from '@preact/signals'
import { call, callEach } from '../api'
import { revision } from '../query'

type Load = (app: string, ids: string[], found: (id: string, name?: string) => void) => Promise<unknown>

/**
 * Returns a function that gives the name for an ID, or '' if it has none or is still loading. A component that calls it
 * renders again when the name arrives. Names are loaded in batches, and kept for one page, until a refresh.
 */
function names(batchSize: number, load: Load) {
  const known = new Map<string, { name: Signal<string>; revision?: number }>()
  const wanted = new Map<string, string[]>()
  addEventListener('hashchange', () => known.clear())
  const entryOf = (app: string, id: string) => {
    const key = `${app}\n${id}`
    if (!known.has(key)) known.set(key, { name: signal('') })
    return known.get(key)!
  }
  const flush = (app: string) => {
    const ids = wanted.get(app)!
    wanted.delete(app)
    const batches = Array.from({ length: Math.ceil(ids.length / batchSize) }, () => ids.splice(0, batchSize))
    void callEach(batches, (batch) => load(app, batch, (id, name = '') => (entryOf(app, id).name.value = name.trim())))
  }
  return (app: string, id: string) => {
    const entry = entryOf(app, id)
    if (id && entry.revision !== revision.value) {
      entry.revision = revision.value
      if (!wanted.has(app)) {
        wanted.set(app, [])
        setTimeout(flush, 0, app)
      }
      wanted.get(app)!.push(id)
    }
    return entry.name.value
  }
}

const profileName = names(200, async (app, users, found) => {
  const { profiles = [], unknown = [] } = await call('ProfileService/GetProfiles', { users }, app)
  for (const { user, name } of profiles) found(user!, name)
  for (const user of unknown) found(user)
})

const roomTitle = names(1, async (app, [room], found) => found(room!, (await call('RoomService/GetRoom', { room }, app)).settings?.title))

/** A user's display name, else the ID. */
export const userName = (app: string, user = '') => profileName(app, user) || user

/** Returns the users of a direct conversation. Its ID is dm/LENGTH/FIRST/SECOND, with the first's length in bytes. */
export function partiesOf(room = ''): string[] {
  const [, length, both] = /^dm\/(\d+)\/(.+)$/s.exec(room) ?? []
  if (!both) return []
  const first = new TextDecoder().decode(new TextEncoder().encode(both).subarray(0, Number(length)))
  return [first, both.slice(first.length + 1)]
}

/** What people call a room: its title, else the users of a direct conversation, else its ID. Pass the title if it is known. */
export const roomName = (app: string, room = '', title = roomTitle(app, room)) =>
  title.trim() ||
  partiesOf(room)
    .map((user) => userName(app, user))
    .join(', ') ||
  room

const uuidAtEnd = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Adds the ID to a name, because names are not unique. A UUID is shortened to the tag that the chat shows. */
export function tagged(name: string, id: string) {
  if (name === id) return id
  const parties = partiesOf(id)
  const tags = (parties.length ? parties : [id]).map((part) => part.replace(uuidAtEnd, (uuid) => `#${uuid.slice(-4)}`))
  return `${name} (${tags.join(', ')})`
}

export const taggedUser = (app: string, user = '') => tagged(userName(app, user), user)
