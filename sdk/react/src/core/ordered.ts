import { type Client, type Outgoing, type SendOptions, StarlingError } from '@starling-im/client'
import { type QueuedMessage, type UploadQueue, uploadQueueOf } from '@starling-im/client/uploads'
import { unsentOf } from './unsent.js'

/** Shows a message, and sends it after those of its room or thread that wait for uploads. */
export function sendInOrder(client: Client, room: string, text: string, options: SendOptions): Outgoing {
  const [unsent, queue] = [unsentOf(client), uploadQueueOf(client)]
  const behind = queue.messages.some(
    ({ state, event }) => state === 'pending' && event.room === room && (event.thread ?? 0) === (options.thread ?? 0),
  )
  const { attachments = [], ...rest } = options
  const message = unsent.add(behind ? queue.send(room, text, attachments, rest) : client.room(room).send(text, options))
  return 'committed' in message ? message : standIn(queue, message)
}

/** Returns an `Outgoing` that reflects a queued message, and then the one that it becomes. */
function standIn(queue: UploadQueue, queued: QueuedMessage): Outgoing {
  let current: Pick<Outgoing, 'state' | 'error' | 'ack' | 'event'> = queued
  const committed: Outgoing['committed'] = new Promise((resolve, reject) => {
    const become = (next: typeof current) => {
      current = next
      for (const stop of listeners) stop()
    }
    const fail = (message: QueuedMessage, error?: StarlingError) => {
      if (message !== queued || !error) return
      become({ event: queued.event, state: 'failed', error })
      reject(error)
    }
    const listeners = [
      queue.on('change', (message) => fail(message, message.error)),
      queue.on('discard', (message) => fail(message, new StarlingError('closed', 'the message was discarded'))),
      queue.on('ready', (ready) => {
        if (ready.queued !== queued) return
        become(ready.outgoing)
        resolve(ready.outgoing.committed)
      }),
    ]
  })
  committed.catch(() => {}) // awaiting it is optional
  const message = { id: queued.event.id, room: queued.room, stored: queued.stored, committed }
  for (const name of ['state', 'error', 'ack', 'event'] as const)
    Object.defineProperty(message, name, { enumerable: true, get: () => current[name] })
  return message as Outgoing
}
