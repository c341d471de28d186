// A Node program must compile under --strict, with or without the DOM library.
import { type Options, StarlingError, connect, webSocket } from '@starling-im/client'
import { runBot } from '@starling-im/client/chatai'
import { openStream, readStream } from '@starling-im/client/streams'
import WebSocket, { WebSocket as Named } from 'ws'

const options: Options = { servers: 'chat.example.org:7400', getToken: async () => 'token' }

const client = await connect({ ...options, WebSocket, onConnectError: (error: StarlingError) => console.log(error.code) })
await connect({ ...options, transports: [webSocket(Named)], signal: AbortSignal.timeout(1000) })

const room = client.room('lobby')
room.on('event', (event) => console.log(event.seq.toFixed(), event.content.length))
await room.upload(new Blob(['text']))

// @ts-expect-error: Date is not a WebSocket class
await connect({ ...options, WebSocket: Date })

await (await openStream(room)).pipe(new Blob(['text']).stream())
for await (const { text, data } of readStream(room, await room.once('event'))) console.log(text.length, data.tools?.[0]?.status)
await runBot(client, async function* ({ message }) { yield message.content })
await runBot(client, async ({ answer }) => answer.append('text'))

// @ts-expect-error: a number is no answer
await runBot(client, () => 42)
