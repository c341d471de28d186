import { isDirect } from '../dialogue.js'
import type { Client, Room, RoomEvent } from '../starling.js'

/** How many profiles one request names. */
const batchUsers = 100

interface Answer {
  profiles?: { user: string; name?: string }[]
  /** The users whose profiles did not fit. */
  more?: string[]
}

/** Returns the names that are available. The profile cache would make this entry point half as large again. */
async function loadNames(client: Client, users: string[]): Promise<Map<string, string | undefined>> {
  const names = new Map<string, string | undefined>()
  while (users.length > 0) {
    const { profiles, more = [] } = await client.query<Answer>('users.profiles', [JSON.stringify(users.splice(0, batchUsers))]).catch((): Answer => ({}))
    for (const { user, name } of profiles ?? []) names.set(user, name)
    users.push(...more)
  }
  return names
}

/** @internal Returns a distinct name for each user who appears in a dialogue. Without a profile, that is the ID. */
export async function namesIn({ client, name: room }: Room, turns: readonly RoomEvent[]): Promise<Map<string, string>> {
  const users = new Set(turns.flatMap(({ user, mentions = [] }) => (isDirect(room) ? mentions : [user, ...mentions])))
  users.delete(client.user)
  const names = await loadNames(client, [...users])
  const taken = new Set(users)
  return new Map([...users].map((user) => {
    const name = names.get(user)
    let distinct = name || user
    for (let n = 2; distinct !== user && taken.has(distinct); n++) distinct = `${name} (${n})`
    taken.add(distinct)
    return [user, distinct]
  }))
}

/** @internal Returns a message's text with names in place of the mentioned IDs, except in code. */
export function withNames({ content, mentions = [] }: RoomEvent, names: ReadonlyMap<string, string>): string {
  if (mentions.length === 0) return content
  const ids = [...mentions].sort((a, b) => b.length - a.length).map((id) => id.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  const pattern = new RegExp(`\`[^\`]+\`|(?<![\\w/])[@＠](${ids.join('|')})(?![\\w-])`, 'g')
  return content.replace(pattern, (whole, id: string) => (names.has(id) ? `@${names.get(id)}` : whole))
}
