import { type Signal, computed, effect, signal, untracked } from '@preact/signals'
import type { Client, Outgoing, Page, Room as MeshRoomOf, RoomEvent, RoomInfo } from '@starling-im/client'
import { reportMessage } from '@starling-im/client/blocks'
import { type Snapshot, approveToolCall, cancelStream, readStream } from '@starling-im/client/streams'
import type { Conversation, Line, Person, Room, Stream, Users } from './chat'
import { attachFile, takeUploaded, uploadsOf } from './files'
import { lineOf } from './lines'
import { mentionsIn } from './mentions'
import { otherOf } from './mesh'
import { online } from './presence'
import { rightsOf } from './rights'
import { sessionStore } from './storage'

/** pageSize is how many messages are fetched at a time, and linesKept how many the page shows at most. */
const pageSize = 60
const linesKept = 600
/** The same for the replies in a thread. */
const threadPage = 200
const repliesKept = 2000
/** A room has at most this many pinned messages. */
const maxPins = 100

/** One room as the page shows it: a part of its history without holes, and what the user has on the way. */
export class MeshRoom implements Room {
  readonly other: string | undefined
  readonly #title = signal('')
  readonly title = computed(() => this.#title.value || (this.other ? this.users.get(this.other).name : this.id))
  readonly revision = signal(0)
  readonly more = signal({ before: false, after: false })
  readonly #typing = signal<string[]>([])
  readonly typing = computed(() => this.#typing.value.filter((user) => !this.users.blocked.value.has(user)))
  readonly out = signal(false)
  readonly #people = signal<Omit<Person, 'online'>[]>([])
  readonly people = computed(() => this.#people.value.map((p): Person => ({ ...p, online: online.value.has(p.id) })))
  /** How many users follow the room. Others may be there, and look at another one. */
  readonly #following = signal(0)
  readonly online = computed(() => Math.max(this.#following.value, this.people.value.filter((p) => p.online).length))
  readonly #info = signal<RoomInfo | undefined>(undefined)
  readonly rights = computed(() => rightsOf(this.#info.value, this.conversation()?.role))
  readonly readByOthers: Signal<number>
  readonly unreadAfter = signal(0)
  readonly #room: MeshRoomOf
  readonly #events = signal<RoomEvent[]>([])
  readonly #outgoing = signal<Outgoing[]>([])
  readonly #ends: (() => void)[] = []
  readonly #stale = new Set<number>()
  /** The first event that the room has, the first and the last that are shown, and the last that there is. */
  #first = 1
  #from = 0
  #to = 0
  #head = 0
  #read = 0
  /** Settles when the newest page is shown. */
  #loaded: Promise<unknown> = Promise.resolve()
  /** Counts the calls of `around`, so that only the latest one takes effect. */
  #jumps = 0
  readonly lines = computed(() => {
    const there = new Set(this.#events.value.map((e) => e.id))
    const waiting = this.#outgoing.value.filter(
      (o) => !o.event.thread && !o.event.forward && !there.has(o.id) && !(o.state === 'committed' && this.more.value.after),
    )
    return [...this.#events.value.map((e) => this.#lineOf(e)), ...waiting.map((o) => this.#lineOf(o.event, o))]
  })

  constructor(
    private readonly client: Client,
    private readonly users: Users,
    readonly id: string,
    private readonly conversation: () => Conversation | undefined,
    tellLast: (line: Line) => void,
  ) {
    this.#room = client.room(id)
    const known = conversation()
    this.other = otherOf(client.user, id)
    if (!this.other) this.#title.value = known?.title ?? ''
    this.unreadAfter.value = known?.unread ? known.read : 0
    this.#read = known?.read ?? 0
    this.readByOthers = signal(Number(sessionStore.getItem(`read ${id}`)))
    this.#ends.push(
      this.#room.on('event', (event) => this.#hear(event)),
      effect(() => {
        const last = this.lines.value.findLast((l) => l.seq > 0 && !l.notice && !l.gone && (l.text || l.files.length))
        if (last && !this.more.value.after) untracked(() => tellLast(last))
      }),
      this.#room.on('end', ({ code }) => (code === 'too_far' || code === 'epoch_changed') && void this.#begin().catch(() => {})),
      this.#room.on('outgoing', (is) => this.#keep(is)),
      this.#room.on('signals', ({ typing, users }) => {
        this.#typing.value = [...typing]
        this.#following.value = users
      }),
      this.#room.on('read', ({ user, seq }) => user !== client.user && this.#readTo(seq)),
    )
    client.outgoing(id).forEach((is) => this.#keep(is))
    void this.#begin().catch(() => {}) // a room that is not there yet begins with the first message
  }

  async #begin() {
    const loading = this.#room.messages({ limit: pageSize }).then((page) => {
      this.#show(page.events, page.first, page.head, page)
      return page
    })
    this.#loaded = loading.catch(() => {})
    const page = await loading
    await this.#room.follow({ after: page.head, epoch: page.epoch })
    await this.#meet()
  }

  /** Learns who is in the room, how they are, and what they have read. */
  async #meet() {
    const info = (this.#info.value = await this.#room.info())
    const title = info.settings?.find((s) => s.name === 'title')?.value
    if (title) this.#title.value = title
    const [me, other] = [this.client.user, this.other]
    const members = info.people?.filter((p) => p.role !== 'outsider' && p.role !== 'banned').map((p) => ({ id: p.user, role: p.role })) ?? []
    const speakers = this.#events.peek().filter((e) => e.kind === 'message')
    const others = new Set(other ? [me, other] : speakers.map((e) => e.user))
    this.#know(members.length ? members : [...others].map((id) => ({ id })))
    for (const r of await this.#room.readers().catch(() => [])) if (r.user !== me) this.#readTo(r.read_seq) // of open rooms nobody knows
  }

  /** Shows who is in the room, and watches how they are. */
  #know(people: Omit<Person, 'online'>[]) {
    this.#people.value = people.slice(0, 256)
    this.client.present(
      'online',
      this.#people.peek().map((p) => p.id),
    )
  }

  /** The browser keeps it too: of rooms that are open to all it is told once. */
  #readTo(seq: number) {
    this.readByOthers.value = Math.max(this.readByOthers.peek(), seq)
    sessionStore.setItem(`read ${this.id}`, String(this.readByOthers.peek()))
  }

  /** Shows events, which are all that there is from one `seq` to another. */
  #show(events: RoomEvent[], from: number, to: number, page?: Page) {
    this.#head = Math.max(this.#head, page?.head ?? to)
    if (page) this.#first = page.cut + 1
    ;[this.#from, this.#to] = [from, to]
    this.#events.value = events.filter((e) => !e.thread && e.kind !== 'describe' && !this.#isBlock(e))
    this.more.value = { before: from > this.#first, after: to < this.#head }
  }

  /** A block is stored as a ban in the direct room. It is not announced. */
  #isBlock(e: RoomEvent) {
    return e.kind === 'ban' && !!this.other
  }

  /** Shows a message of the user's own until it comes as an event, or for good if it has failed. */
  #keep(is: Outgoing) {
    const others = this.#outgoing.peek().filter((o) => o !== is)
    if (is.event.kind === 'message') this.#outgoing.value = [...others, is].sort((a, b) => a.event.time.getTime() - b.event.time.getTime())
  }

  /** What is new stands at the end; what changes a message has it fetched again. */
  #hear(event: RoomEvent) {
    this.#head = event.seq
    this.#outgoing.value = this.#outgoing.peek().filter((o) => o.id !== event.id)
    const changes = event.target ?? event.thread
    if (changes && !this.more.peek().after) this.#to = event.seq
    if (changes) this.revision.value++
    if (changes) return this.#renew(changes, event.upto)
    if (event.kind === 'set' && event.key === 'title') this.#title.value = event.content
    if ((event.kind === 'kick' || event.kind === 'ban') && event.subject === this.client.user && !this.#isBlock(event)) this.out.value = !event.undo
    // Members or permissions may have changed. A first message creates the room.
    if (event.kind !== 'message' || event.seq === 1) void this.#meet().catch(() => {})
    if (this.more.peek().after) return // the newest lines are not in sight
    this.#add([event], event.seq)
    if (event.kind === 'message' && !this.#people.peek().some((p) => p.id === event.user)) this.#know([...this.#people.peek(), { id: event.user }])
  }

  /** Fetches messages as they are now; many changes at one time are one question each. */
  #renew(target: number, upto = target) {
    for (const e of this.#events.peek()) {
      if (e.seq < target || e.seq > upto || this.#stale.has(e.seq)) continue
      this.#stale.add(e.seq)
      setTimeout(async () => {
        this.#stale.delete(e.seq)
        const page = await this.#room.messages({ after: e.seq - 1, before: e.seq + 1 }).catch(() => undefined)
        const now = page?.events[0]
        if (now) this.#events.value = this.#events.peek().map((old) => (old.seq === now.seq ? now : old))
      }, 50)
    }
  }

  async earlier() {
    const before = this.#from
    const page = await this.#room.messages({ before, limit: pageSize })
    if (before !== this.#from) return // the user has jumped elsewhere
    const all = [...page.events, ...this.#events.peek()]
    this.#show(all.slice(0, linesKept), page.first, all[linesKept] ? all[linesKept].seq - 1 : this.#to, page)
  }

  async later() {
    const after = this.#to
    const page = await this.#room.messages({ after, oldest: true, limit: pageSize })
    if (after === this.#to) this.#add(page.events, page.last, page)
  }

  /** Shows what comes behind all that is shown. */
  #add(events: RoomEvent[], to: number, page?: Page) {
    const all = [...this.#events.peek(), ...events]
    const dropped = all.at(-linesKept - 1)
    this.#show(all.slice(-linesKept), dropped ? dropped.seq + 1 : this.#from, to, page)
  }

  async around(seq: number) {
    const jump = ++this.#jumps
    await this.#loaded
    if (this.#events.peek().some((e) => e.seq === seq)) return
    const after = Math.min(seq, this.#head + 1)
    const before = await this.#room.messages({ before: after, limit: pageSize })
    const behind = await this.#room.messages({ after: after - 1, oldest: true, limit: pageSize })
    if (jump === this.#jumps) this.#show([...before.events, ...behind.events], before.first, behind.last, behind)
  }

  async thread(root: number, including = Infinity) {
    const [first, newest] = await Promise.all([
      this.#room.messages({ after: root - 1, before: root + 1 }),
      this.#room.messages({ thread: root, limit: threadPage }),
    ])
    const replies = newest.events
    for (let page = newest; page.more && page.first > including && replies.length < repliesKept; ) {
      page = await this.#room.messages({ thread: root, before: page.first, limit: threadPage })
      replies.unshift(...page.events)
    }
    return [...first.events, ...replies].map((e) => this.#lineOf(e))
  }

  async pins() {
    const page = await this.#room.messages({ pinned: true, limit: maxPins })
    return page.events.map((e) => this.#lineOf(e)).sort((a, b) => b.seq - a.seq)
  }

  pin(line: Line, pinned: boolean) {
    return this.#done(pinned ? this.#room.pin(line.seq) : this.#room.unpin(line.seq))
  }

  async report(line: Line, reason: string, note: string) {
    await reportMessage(this.client, this.id, line.seq, reason, note)
  }

  #lineOf(e: RoomEvent, o?: Outgoing) {
    return lineOf(e, (id) => this.users.get(id).name, o)
  }

  mentionsIn(text: string) {
    const isOpen = (this.#info.peek()?.access ?? 'open') === 'open' && !this.other // a first message creates an open room
    return mentionsIn(text, new Set(this.#people.peek().map((p) => p.id)), isOpen)
  }

  send(text: string, { replyTo, thread, mentions }: { replyTo?: number; thread?: number; mentions?: string[] } = {}) {
    this.#room.stopTyping()
    const attachments = takeUploaded(this.id, thread)
    // Clients that know nothing of attachments can show a message of the type `file`.
    if (!text && attachments.length === 1) this.#say(this.#room.send(JSON.stringify(attachments[0]), { type: 'file', replyTo, thread }))
    else this.#say(this.#room.send(text, { replyTo, thread, mentions, attachments }))
  }

  #say(is: Outgoing) {
    this.#keep(is)
    this.unreadAfter.value = 0
    if (this.more.peek().after && !is.event.thread) void this.around(Number.MAX_SAFE_INTEGER)
  }

  uploads(thread?: number) {
    return uploadsOf(this.id, thread)
  }

  attach(files: Iterable<File>, thread?: number) {
    for (const file of files) void attachFile(this.#room, file, thread)
  }

  async file(id: string) {
    const { url, thumbnail, until_ms: until } = await this.#room.file(id)
    return { url, until, ...(thumbnail && { thumbnail }) }
  }

  retry(line: Line) {
    const failed = this.#outgoing.peek().find((o) => o.id === line.id)
    if (!failed) return
    this.#outgoing.value = this.#outgoing.peek().filter((o) => o !== failed)
    this.#say(this.#room.publish(failed.event))
  }

  edit(line: Line, text: string, mentions: string[]) {
    return this.#done(this.#room.edit(line.seq, text, { mentions }))
  }

  recall(line: Line) {
    return this.#done(this.#room.recall(line.seq))
  }

  react(line: Line, key: string) {
    const plain = (text: string) => text.replace(/[\ufe0e\ufe0f]/g, '') // rooms merge these spellings of an emoji
    const mine = line.reactions.some((r) => plain(r.key) === plain(key) && r.mine)
    return this.#done(mine ? this.#room.unreact(line.seq, key) : this.#room.react(line.seq, key))
  }

  readStream(stream: Stream, onUpdate: (now: Snapshot) => void, signal: AbortSignal) {
    return readStream(this.#room, stream.event, { onUpdate, signal }).done
  }

  async cancelStream(line: Line) {
    await cancelStream(this.#room, line.seq)
  }

  decideToolCall(line: Line, call: string, approved: boolean) {
    return approveToolCall(this.#room, line.seq, call, approved)
  }

  regenerate(line: Line) {
    this.#say(this.#room.send('/regenerate', { replyTo: line.seq, thread: line.thread, mentions: [line.user] }))
  }

  async #done(is: Outgoing) {
    await is.committed
  }

  seen(seq: number) {
    const event = this.#events.peek().find((e) => e.seq === seq)
    if (!event || seq <= this.#read) return
    this.#read = seq
    this.#room.read(event)
  }

  type() {
    this.#room.typing()
  }

  join() {
    return this.#done(this.#room.join())
  }

  leave() {
    return this.#done(this.#room.leave())
  }

  invite(user: string) {
    return this.#done(this.#room.invite(user))
  }

  remove(user: string) {
    return this.#done(this.#room.kick(user))
  }

  rename(title: string) {
    return this.#done(this.#room.set('title', title))
  }

  close() {
    for (const end of this.#ends) end()
    this.#room.unfollow()
  }
}
