import { type Client, inboxOf } from './starling.js'

/** The content of each record, by its name. */
type Records = ReadonlyMap<string, string>

/** Reports one collection of the inbox's records, and each change, until the returned function is called. `signal` covers only the start. */
export async function watchRecords(client: Client, collection: string, onChange: (records: Records) => void, signal?: AbortSignal): Promise<() => void> {
  const { room: inbox, release } = client.privateRoom(inboxOf(client.user))
  inbox.list = { options: () => ({ noUpdates: true }) }
  let records = new Map<string, string>()
  let closed = false
  const close = () => {
    closed = true
    release()
  }
  const start = async (signal?: AbortSignal) => {
    const { all, after, epoch } = await snapshot(client, collection, signal)
    if (closed) return
    records = all
    onChange(records)
    await inbox.follow({ after, epoch }, signal)
  }

  inbox.on('event', ({ kind, key, subject, content }) => {
    // An event that was replaced has no key, and its replacement follows.
    if (kind !== 'record' || key !== collection || !subject) return
    if (records.has(subject) === !!content) return
    if (content) records.set(subject, content)
    else records.delete(subject)
    onChange(records)
  })
  inbox.on('end', ({ code }) => {
    if (code === 'too_far' || code === 'epoch_changed') start().catch(() => {}) // the records keep their last state
  })
  await start(signal).catch((e) => {
    close()
    throw e
  })
  return close
}

/** Reads the records, with the inbox's position at the first page. Later pages may be newer, and the events after it make up for that. */
async function snapshot(client: Client, collection: string, signal?: AbortSignal): Promise<{ all: Map<string, string>; after: number; epoch: number }> {
  const read = async (after: string) => {
    const value = { room: inboxOf(client.user), linearizable: true, derived: true, records: { collection, after } }
    return (await client.ask({ case: 'history', value }, 'page', signal)).value
  }
  const first = await read('')
  const all: [string, string][] = []
  for (let page = first; ; page = await read(all.at(-1)![0])) {
    // A node of an older release answers with the inbox's history.
    const found = page.events.flatMap(({ detail, content }): typeof all => (detail?.key === collection ? [[detail.subject, content]] : []))
    all.push(...found)
    if (!page.hasMore || found.length === 0) return { all: new Map(all), after: Number(first.headSeq), epoch: Number(first.epoch) }
  }
}
