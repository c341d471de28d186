import { Memory, networkType } from './dial.js'
import { Emitter } from './emitter.js'
import { Entrance, type Link } from './entrance.js'
import { StarlingError } from './errors.js'
import { serverSentEvents } from './events.js'
import type { Body, BodyOf, Case, Request } from './frames.js'
import { Keeper } from './keeper.js'
import { type State, states } from './names.js'
import { type Options, origins } from './options.js'
import { Outbox } from './outbox.js'
import { Outgoing, type Sendable, freeze, thaw } from './outgoing.js'
import { Room } from './room.js'
import type { Session } from './session.js'
import { type Store, defaultStore } from './store.js'
import { pause } from './wait.js'
import { webSocket } from './websocket.js'
import { webTransport } from './webtransport.js'

/** What a {@link Client} tells. */
export interface ClientEvents {
  /** Whether a node is there. What is sent meanwhile goes later. */
  state: ClientState
  /** The node of a new session, which may be the same as before. */
  node: Client['node']
  /** How a user is who is watched, first and whenever it changes: see {@link Client.present}. */
  presence: { user: string; state: State }
  /** Why the client has ended by itself: the same attempt would end the same way. */
  end: StarlingError
}

export type ClientState = 'connecting' | 'connected' | 'closed'

const heartbeat = 10_000
/** The most users whom one session watches. */
const watches = 256

/** Keeps a session with one of several nodes alive. Use {@link connect}. */
export class Client extends Emitter<ClientEvents> {
  /** The user and the app that the token is for. */
  user = ''
  app = ''
  /** The id and the region of the node, and the name of the transport by which it is reached. */
  node = { id: '', region: '', transport: '' }
  /** Whether a node is there now. */
  state: ClientState = 'connecting'

  readonly #keeper: Keeper
  readonly #rooms = new Map<string, Room>()
  readonly #store: Store | undefined
  readonly #outbox = new Outbox((message) => this.#store?.delete(this.#key(message.room, message.id)).catch(() => {}))
  #place = 0
  #presence: { own: number; watch: string[] } | undefined

  private constructor(options: Options) {
    super()
    const transports = options.transports ?? [webTransport(options.certificateHashes), webSocket(options.WebSocket ?? globalThis.WebSocket), serverSentEvents()]
    const entrance = new Entrance(options, transports, new Memory(options.network ?? networkType))
    this.#store = options.store ?? defaultStore()
    this.#keeper = new Keeper(origins(options), entrance, options.heartbeatMs ?? heartbeat)
    this.#keeper.on('up', (link) => this.#up(link))
    this.#keeper.on('down', ({ briefly }) => this.#down(briefly))
    this.#keeper.on('push', (body) => this.#hear(body))
    this.#keeper.on('end', (why) => this.#ended(why))
  }

  /** @internal */
  static async connect(options: Options): Promise<Client> {
    options.signal?.throwIfAborted()
    const client = new Client(options)
    const begun = Promise.race([client.#keeper.once('up', options.signal), client.#keeper.once('end').then((why) => { throw why })])
    void client.#keeper.run()
    try {
      await begun
      await client.#restore()
      return client
    } catch (e) {
      client.close()
      throw e
    }
  }

  /** A room, by its id; always the same object. Nothing is asked of a node. */
  room(name: string): Room {
    let room = this.#rooms.get(name)
    if (!room) this.#rooms.set(name, (room = new Room(this, name)))
    return room
  }

  /** Messages of one's own without an end, of one room or of all, in their order. Those of an earlier page are there too. */
  outgoing(room?: string): Outgoing[] {
    return this.#outbox.messages(room)
  }

  /**
   * Says how the user is, as far as this client goes, and whom to watch: at most 256 users, of whom `presence` tells.
   * It replaces what was said before.
   */
  present(own: State | undefined, watch: readonly string[] = []): void {
    if (watch.length > watches) throw new StarlingError('too_many', `cannot watch ${watch.length} users: the limit is ${watches}`, { limit: watches })
    this.#presence = { own: states.value(own), watch: [...watch] }
    if (this.#keeper.link) void this.#present(this.#keeper.link.session)
  }

  /** How many milliseconds the node takes to answer. One that does not is left for another at once, not only after some silence. */
  ping(): Promise<number> {
    return this.#keeper.ping()
  }

  /** Ends the session. Messages without an end stay in the store, and go when the user connects again. */
  close(): void {
    this.#keeper.close()
  }

  /** @internal Sends a message, as often as it takes. */
  send(id: string, room: string, body: Sendable): Outgoing {
    this.#place = Math.max(this.#place + 1, Date.now())
    this.#store?.put({ key: this.#key(room, id), owner: this.#owner, place: this.#place, frame: freeze(body) }).catch(() => {}) // it goes all the same
    return this.#add(id, room, body, this.#place)
  }

  /** @internal Asks nodes until one answers. */
  ask<Name extends Case>(request: Request, kind: Name, signal?: AbortSignal): Promise<BodyOf<Name>> {
    return this.#keeper.ask(request, kind, signal)
  }

  /** @internal Asks nodes what they answer in JSON. */
  async query<T>(what: string, args: string[], signal?: AbortSignal): Promise<T> {
    const { value } = await this.ask({ case: 'query', value: { what, args } }, 'answer', signal)
    return JSON.parse(new TextDecoder().decode(value.json)) as T
  }

  /** @internal A path at the node, as soon as there is one. */
  async at(path: string, signal?: AbortSignal): Promise<string> {
    return (await this.#keeper.reach(signal)).origin + path
  }

  /** @internal The session, if there is one now. */
  get session(): Session | undefined {
    return this.#keeper.link?.session
  }

  #add(id: string, room: string, body: Sendable, at: number): Outgoing {
    const message = new Outgoing(id, room, this.user, body, at, (is) => this.room(room).emit('outgoing', is))
    this.#outbox.add(message)
    return message
  }

  /** Sends what an earlier page or process has left, before anything else. */
  async #restore(): Promise<void> {
    const left = await this.#store?.all(this.#owner).catch(() => []) ?? []
    for (const { frame, place } of left.sort((a, b) => a.place - b.place)) {
      const body = thaw(frame)
      this.#place = Math.max(this.#place, place)
      this.#add(body.value.clientMsgId, body.value.room, body, place)
    }
  }

  get #owner(): string {
    return JSON.stringify([this.app, this.user])
  }

  #key(room: string, id: string): string {
    return JSON.stringify([this.app, this.user, room, id])
  }

  #up({ session, welcome }: Link): void {
    Object.assign(this, { user: welcome.user, app: welcome.app, node: { id: welcome.node, region: welcome.region, transport: session.transport } })
    this.#outbox.use(session, welcome.limits?.inFlight)
    for (const room of this.#rooms.values()) room.attach(session)
    void this.#present(session)
    this.#become('connected')
    this.emit('node', this.node)
  }

  #down(briefly: boolean): void {
    this.#outbox.use(undefined)
    if (!briefly) this.#become('connecting')
  }

  #ended(why: StarlingError): void {
    this.#outbox.close()
    for (const room of this.#rooms.values()) room.end(why)
    this.#become('closed')
    if (why.code !== 'closed') this.emit('end', why)
  }

  #become(state: ClientState): void {
    if (this.state === state || this.state === 'closed') return
    this.state = state
    this.emit('state', state)
  }

  #hear(body: Body): void {
    if (body.case !== 'signals') return
    for (const { user, state } of body.value.states) this.emit('presence', { user, state: states.of(state) ?? 'offline' })
  }

  /** Says the presence, again until the node has a place for it. */
  async #present(session: Session): Promise<void> {
    const value = this.#presence
    while (value && value === this.#presence && !session.isOver) {
      try {
        await session.ask({ case: 'presence', value }, 'answer')
        return
      } catch (e) {
        if (!(e instanceof StarlingError && e.retryable)) return
        await pause(Math.max(1000, e.retryAfterMs))
      }
    }
  }
}

/** Connects to the first of the nodes that lets the client in. It rejects if that is hopeless, or with the signal's reason. */
export function connect(options: Options): Promise<Client> {
  return Client.connect(options)
}
