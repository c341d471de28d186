import { StarlingError, lost } from './errors.js'
import { type Connection, type Transport, closeNormal } from './transport.js'

const subprotocol = 'im.1.pb'

/** WebSocket, as browsers and Node 22 have it; earlier ones are given a class that is like it. */
export function webSocket(Socket: typeof WebSocket | undefined): Transport {
  return {
    name: 'websocket',
    available: Socket !== undefined,
    dial: (origin, listener, signal) => new Promise((resolve, reject) => {
      signal.throwIfAborted()
      if (!Socket) throw new StarlingError('unsupported', 'this runtime has no WebSocket: pass an implementation to connect')
      const socket = new Socket(`${origin.replace('http', 'ws')}/ws`, subprotocol)
      socket.binaryType = 'arraybuffer'
      const abort = () => { socket.close(); reject(signal.reason) }
      signal.addEventListener('abort', abort)
      socket.onopen = () => {
        signal.removeEventListener('abort', abort)
        resolve(over(socket))
      }
      const take = listener.stream()
      socket.onmessage = (m) => take(new Uint8Array(m.data as ArrayBuffer))
      socket.onclose = (e) => {
        signal.removeEventListener('abort', abort)
        reject(lost(`${origin} is unreachable`))
        listener.closed(e.code >= closeNormal && e.code < 4000 ? e.code : 0, e.reason)
      }
    }),
  }
}

function over(socket: WebSocket): Connection {
  return {
    send: (frame) => socket.send(frame),
    get unsent() { return socket.bufferedAmount },
    close: () => socket.close(closeNormal),
  }
}
