import { isDirect } from '../dialogue.js'
import { profilesOf } from '../profiles/cache.js'
import type { Room, RoomEvent } from '../starling.js'

/** @internal Returns a distinct name for each user who appears in a dialogue. Without a profile, that is the ID. */
export async function namesIn({ client, name: room }: Room, turns: readonly RoomEvent[]): Promise<Map<string, string>> {
  const users = new Set(turns.flatMap(({ user, mentions = [] }) => (isDirect(room) ? mentions : [user, ...mentions])))
  users.delete(client.user)
  const profiles = await Promise.all([...users].map((user) => profilesOf(client).get(user).catch(() => ({ user, name: '' }))))
  const taken = new Set(users)
  return new Map(profiles.map(({ user, name }) => {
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
