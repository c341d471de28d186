import { throwIfAborted } from './abort.js'
import { fromBase64 } from './bytes.js'
import { lost } from './errors.js'
import { type Connection, type Transport, closeNormal } from './transport.js'

/** Where a node takes sessions over WebTransport. */
const path = '/wt'

/** Returns the WebTransport transport, for browsers that support it. See {@link Options.certificateHashes} for the argument. */
export function webTransport(certificateHashes: readonly string[] = []): Transport {
  const hashes = certificateHashes.map((hash) => ({ algorithm: 'sha-256', value: fromBase64(hash) }))
  return {
    name: 'webtransport',
    available: typeof WebTransport !== 'undefined',
    // The client opens one bidirectional stream for requests and responses, and the node opens one stream for
    // events. Each datagram carries one frame of signals.
    async dial(origin, listener, signal) {
      throwIfAborted(signal)
      const transport = new WebTransport(`${origin}${path}`, hashes.length > 0 ? { serverCertificateHashes: hashes } : {})
      const abort = () => transport.close()
      signal.addEventListener('abort', abort)
      transport.closed.then((end) => listener.closed(end.closeCode ?? 0, end.reason ?? ''), (e) => listener.closed(0, String(e)))
      try {
        await transport.ready
        const commands = await transport.createBidirectionalStream()
        forEach(commands.readable, listener.stream())
        forEach(transport.incomingUnidirectionalStreams, (events: ReadableStream<Uint8Array>) => forEach(events, listener.stream()))
        forEach(transport.datagrams.readable, (signal: Uint8Array) => listener.stream()(signal))
        return over(transport, commands.writable.getWriter())
      } catch (e) {
        throwIfAborted(signal)
        throw lost(`cannot open a WebTransport session to ${origin}: ${String(e)}`, e)
      } finally {
        signal.removeEventListener('abort', abort)
      }
    },
  }
}

/** Calls `take` with all that comes. An error of a stream is one of its connection, which tells it. */
function forEach<T>(stream: ReadableStream<T>, take: (value: T) => void): void {
  stream.pipeTo(new WritableStream({ write: take })).catch(() => {})
}

function over(transport: WebTransport, commands: WritableStreamDefaultWriter<Uint8Array>): Connection {
  let unsent = 0
  return {
    send: (frame) => {
      unsent += frame.length
      commands.write(frame).then(() => { unsent -= frame.length }, () => {}) // its connection tells why
    },
    get unsent() { return unsent },
    close: () => transport.close({ closeCode: closeNormal }),
  }
}
