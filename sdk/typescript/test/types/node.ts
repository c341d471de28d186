// A Node program must compile under --strict, with or without the DOM library.
import { type Message, type Options, type StarlingError, type Storage, type Subscription, connect, webSocket } from '@starling-im/client'
import { watchBlocks } from '@starling-im/client/blocks'
import { runBot } from '@starling-im/client/chatai'
import { profilesOf } from '@starling-im/client/profiles'
import { registerDevice } from '@starling-im/client/push'
import { searchMessages, splitHighlights } from '@starling-im/client/search'
import { openStream, readStream } from '@starling-im/client/streams'
import WebSocket, { WebSocket as Named } from 'ws'

const options: Options = { servers: 'chat.example.org:7400', getToken: async () => 'token' }

const client = await connect({ ...options, WebSocket, onConnectError: (error: StarlingError) => console.log(error.code) })
await connect({ ...options, transports: [webSocket(Named)], signal: AbortSignal.timeout(1000) })

const room = client.room('lobby')
room.on('event', (event) => console.log(event.seq.toFixed(), event.content.length))
room.send('text', { attachments: [await room.upload(new Blob(['text']))], metadata: { order: 7 } })

const subscription: Subscription = await room.subscribe({ after: 0 })
const message: Message = await room.once('event')
console.log(subscription.cursor.after, await room.markRead(message).stored, (await client.conversations()).conversations[0]?.unread)

// The signatures of React Native's AsyncStorage, and a synchronous storage.
declare const asyncStorage: {
  getAllKeys(callback?: (error?: Error | null) => void): Promise<readonly string[]>
  getItem(key: string, callback?: (error?: Error | null) => void): Promise<string | null>
  setItem(key: string, value: string, callback?: (error?: Error | null) => void): Promise<void>
  removeItem(key: string, callback?: (error?: Error | null) => void): Promise<void>
}
const map = new Map<string, string>()
const inMemory: Storage = { getAllKeys: () => [...map.keys()], getItem: (key) => map.get(key), setItem: (key, value) => map.set(key, value), removeItem: (key) => map.delete(key) }
for (const storage of [asyncStorage, inMemory]) await connect({ ...options, storage, onStorageError: (error) => console.log(error.cause) })

const blocks = await watchBlocks(client)
for await (const hit of searchMessages(client, 'text')) {
  if (!blocks.has(hit.event.user)) console.log((await profilesOf(client).get(hit.event.user)).name.length, splitHighlights(hit)[0]?.match)
}
await registerDevice(client, { device: 'phone', provider: 'apns', address: '00', environment: 'sandbox' })

// @ts-expect-error: Date is not a WebSocket class
await connect({ ...options, WebSocket: Date })

await (await openStream(room)).pipe(new Blob(['text']).stream())
for await (const { text, data } of readStream(room, await room.once('event'))) console.log(text.length, data.tools?.[0]?.status)
await runBot(client, async function* ({ message }) { yield message.content })
await runBot(client, async ({ answer }) => answer.append('text'))

// @ts-expect-error: a number is no answer
await runBot(client, () => 42)
