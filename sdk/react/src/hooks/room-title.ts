import { settingOf } from '../core/rights.js'
import { Cell } from '../core/store.js'
import { useClient, useConnection } from './provider.js'
import { SharedStores, useSharedStore } from './shared.js'

const titles = new SharedStores<Cell<{ title: string }>, [room: string]>({ title: '' }, (client, name) => {
  const [store, room, abort] = [new Cell({ title: '' }), client.room(name), new AbortController()]
  room.info('', abort.signal).then(
    (info) => store.update({ title: settingOf(info, 'title') ?? '' }),
    () => {}, // the room's own view reports errors
  )
  return [store, () => abort.abort()]
})

/** Returns the title of a room that the inbox does not describe. It asks once per connection. */
export function useUnlistedTitle(room: string): string {
  const [client, { state }] = [useClient(), useConnection()]
  return useSharedStore(titles, state === 'connected' && room ? client : undefined, room).title
}
