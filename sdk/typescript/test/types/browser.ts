// A browser program must compile under --strict, without Node's types.
import { IndexedDBStore, connect, webSocket, webTransport } from '@starling-im/client'

await connect({ servers: 'chat.example.org:7400', guestOf: 'demo', WebSocket, store: new IndexedDBStore() })
await connect({ servers: 'chat.example.org:7400', guestOf: 'demo', transports: [webTransport(), webSocket(WebSocket)] })
