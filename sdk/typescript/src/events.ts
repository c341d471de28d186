import { abortController, reasonOf, throwIfAborted } from './abort.js'
import { fromBase64 } from './bytes.js'
import { lost } from './errors.js'
import { type Connection, type Listener, type Transport } from './transport.js'

/** The most bytes of frames in one POST: in base64 nodes take 128 KiB. */
const post = 90 << 10

/** Returns the transport that uses server-sent events and POST requests, for networks that allow only HTTP. */
export function serverSentEvents(): Transport {
  return {
    name: 'sse',
    available: typeof Response !== 'undefined' && 'body' in Response.prototype, // React Native's fetch cannot stream
    waits: 3000, // it would often win: browsers have a connection for it already
    async dial(origin, listener, signal) {
      const end = abortController()
      const abort = () => end.abort(reasonOf(signal))
      throwIfAborted(signal)
      signal.addEventListener('abort', abort)
      try {
        const answer = await fetch(`${origin}/sse`, { signal: end.signal, cache: 'no-store' })
        if (!answer.ok || !answer.body) throw lost(`${origin} returned HTTP ${answer.status}`)
        const events = eventsOf(answer.body)
        const first = await events.next()
        if (first.done || first.value.kind !== 'open') throw lost(`${origin} did not open a server-sent events session`)
        const connection = new Posts(`${origin}/sse`, first.value.data, end, listener)
        void connection.hear(events)
        return connection
      } finally {
        signal.removeEventListener('abort', abort)
      }
    },
  }
}

async function* eventsOf(body: ReadableStream<Uint8Array>): AsyncGenerator<{ kind: string; data: string }> {
  const [reader, text] = [body.getReader(), new TextDecoder()]
  for (let rest = ''; ;) {
    const { value, done } = await reader.read()
    if (done) return
    const events = (rest + text.decode(value, { stream: true })).split('\n\n')
    rest = events.pop()!
    for (const event of events) yield { kind: /^event: (.*)$/m.exec(event)?.[1] ?? '', data: /^data: (.*)$/m.exec(event)?.[1] ?? '' }
    if (rest.startsWith('data')) yield { kind: '', data: '' } // a part of an event is a sign of life
  }
}

/** Says frames by one POST after the other, each with all that waits. */
class Posts implements Connection {
  unsent = 0
  #waiting: Uint8Array[] = []
  #posting = false

  constructor(private readonly url: string, private readonly id: string, private readonly end: AbortController, private readonly listener: Listener) {}

  async hear(events: ReturnType<typeof eventsOf>): Promise<void> {
    const take = this.listener.stream()
    let last = { code: 0, reason: '' }
    try {
      for await (const { kind, data } of events) {
        if (kind === '') take(fromBase64(data))
        if (kind === 'ping') this.send(new Uint8Array()) // a hidden tab's timers are too slow to keep the session
        if (kind === 'close') last = JSON.parse(data) as typeof last
      }
    } catch (e) {
      last.reason ||= String(e)
    }
    this.listener.closed(last.code, last.reason)
  }

  send(frame: Uint8Array): void {
    this.#waiting.push(frame)
    this.unsent += frame.length
    if (!this.#posting) void this.#post()
  }

  async #post(): Promise<void> {
    this.#posting = true
    await undefined // what is said at once goes together
    while (this.#waiting.length > 0 && !this.end.signal.aborted) {
      let [text, bytes] = ['', 0]
      while (this.#waiting[0] && bytes + this.#waiting[0].length <= post) {
        const frame = this.#waiting.shift()!
        bytes += frame.length
        for (const byte of frame) text += String.fromCharCode(byte)
      }
      try {
        const answer = await fetch(this.url, { method: 'POST', body: `${this.id} ${btoa(text)}`, signal: this.end.signal })
        if (!answer.ok) throw lost(`POST returned HTTP ${answer.status}`)
      } catch (e) {
        this.end.abort(e) // nobody knows what was read
      }
      this.unsent -= bytes
    }
    this.#posting = false
  }

  close(): void {
    this.end.abort(lost('closed by the client'))
  }
}
