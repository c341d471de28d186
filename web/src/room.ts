import { type Signal, computed, effect, signal, untracked } from '@preact/signals'
import type { Client, Outgoing, Page, Room as MeshRoomOf, RoomEvent, RoomInfo } from '@starling-im/client'
import { type Snapshot, approveToolCall, cancelStream, readStream, snapshotOf } from '@starling-im/client/streams'
import type { Conversation, Line, Person, Room, Stream } from './chat'
import { attachmentOf, sendFile, sending } from './files'
import { mentionsIn } from './mentions'
import { otherOf, titleOf } from './mesh'
import { noticeOf } from './notice'
import { online } from './presence'
import { rightsOf } from './rights'
import { sessionStore } from './storage'

/** pageSize is how many messages are fetched at a time, and linesKept how many the page shows at most. */
const pageSize = 60
const linesKept = 600

/** One room as the page shows it: a part of its history without holes, and what the user has on the way. */
export class MeshRoom implements Room {
  readonly title = signal('')
  readonly more = signal({ before: false, after: false })
  readonly typing = signal<string[]>([])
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
  readonly lines = computed(() => {
    const there = new Set(this.#events.value.map((e) => e.id))
    const waiting = this.#outgoing.value.filter((o) => !o.event.thread && !there.has(o.id) && !(o.state === 'committed' && this.more.value.after))
    return [...this.#events.value.map((e) => lineOf(e)), ...waiting.map((o) => lineOf(o.event, o))]
  })

  constructor(
    private readonly client: Client,
    readonly id: string,
    private readonly conversation: () => Conversation | undefined,
    tellLast: (line: Line) => void,
  ) {
    this.#room = client.room(id)
    const known = conversation()
    this.title.value = known?.title ?? titleOf(client.user, id)
    this.unreadAfter.value = known?.unread ? known.read : 0
    this.#read = known?.read ?? 0
    this.readByOthers = signal(Number(sessionStore.getItem(`read ${id}`)))
    this.#ends.push(
      this.#room.on('event', (event) => this.#hear(event)),
      effect(() => {
        const last = this.lines.value.findLast((l) => l.seq > 0 && !l.notice && !l.gone && l.text)
        if (last && !this.more.value.after) untracked(() => tellLast(last))
      }),
      this.#room.on('end', ({ code }) => (code === 'too_far' || code === 'epoch_changed') && void this.#begin().catch(() => {})),
      this.#room.on('outgoing', (is) => this.#keep(is)),
      this.#room.on('signals', ({ typing, users }) => {
        this.typing.value = [...typing]
        this.#following.value = users
      }),
      this.#room.on('read', ({ user, seq }) => user !== client.user && this.#readTo(seq)),
    )
    client.outgoing(id).forEach((is) => this.#keep(is))
    void this.#begin().catch(() => {}) // a room that is not there yet begins with the first message
  }

  async #begin() {
    const page = await this.#room.messages({ limit: pageSize })
    this.#show(page.events, page.first, page.head, page)
    await this.#room.follow({ after: page.head, epoch: page.epoch })
    await this.#meet()
  }

  /** Learns who is in the room, how they are, and what they have read. */
  async #meet() {
    const info = (this.#info.value = await this.#room.info())
    const title = info.settings?.find((s) => s.name === 'title')?.value
    if (title) this.title.value = title
    const [me, other] = [this.client.user, otherOf(this.client.user, this.id)]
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
    this.#events.value = events.filter((e) => !e.thread)
    this.more.value = { before: from > this.#first, after: to < this.#head }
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
    if (changes) return this.#renew(changes, event.upto)
    if (event.kind === 'set' && event.key === 'title') this.title.value = event.content
    if ((event.kind === 'kick' || event.kind === 'ban') && event.subject === this.client.user) this.out.value = !event.undo
    if (event.kind !== 'message') void this.#meet().catch(() => {}) // who is in the room may have changed, and what they may do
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
    const page = await this.#room.messages({ before: this.#from, limit: pageSize })
    const all = [...page.events, ...this.#events.peek()]
    this.#show(all.slice(0, linesKept), page.first, all[linesKept] ? all[linesKept].seq - 1 : this.#to, page)
  }

  async later() {
    const page = await this.#room.messages({ after: this.#to, oldest: true, limit: pageSize })
    this.#add(page.events, page.last, page)
  }

  /** Shows what comes behind all that is shown. */
  #add(events: RoomEvent[], to: number, page?: Page) {
    const all = [...this.#events.peek(), ...events]
    const dropped = all.at(-linesKept - 1)
    this.#show(all.slice(-linesKept), dropped ? dropped.seq + 1 : this.#from, to, page)
  }

  async around(seq: number) {
    if (this.#events.peek().some((e) => e.seq === seq)) return
    const after = Math.min(seq, this.#head + 1)
    const before = await this.#room.messages({ before: after, limit: pageSize })
    const behind = await this.#room.messages({ after: after - 1, oldest: true, limit: pageSize })
    this.#show([...before.events, ...behind.events], before.first, behind.last, behind)
  }

  async thread(root: number) {
    const page = await this.#room.messages({ thread: root })
    return page.events.map((e) => lineOf(e))
  }

  mentionsIn(text: string) {
    const isOpen = (this.#info.peek()?.access ?? 'open') === 'open' && !otherOf(this.client.user, this.id) // a first message creates an open room
    return mentionsIn(text, new Set(this.#people.peek().map((p) => p.id)), isOpen)
  }

  send(text: string, { replyTo, thread, mentions }: { replyTo?: number; thread?: number; mentions?: string[] } = {}) {
    this.#room.stopTyping()
    this.#say(this.#room.send(text, { replyTo, thread, mentions }))
  }

  #say(is: Outgoing) {
    this.#keep(is)
    this.unreadAfter.value = 0
    if (this.more.peek().after) void this.around(Number.MAX_SAFE_INTEGER)
  }

  readonly uploads = computed(() => sending.value.filter((u) => u.room === this.id))

  sendFiles(files: Iterable<File>, thread?: number) {
    for (const file of files) void sendFile(this.#room, file, thread).then((is) => is && this.#say(is))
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
    this.send('/regenerate', { replyTo: line.seq, thread: line.stream?.event.thread, mentions: [line.user] })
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

function lineOf(e: RoomEvent, o?: Outgoing): Line {
  const notice = noticeOf(e)
  const file = attachmentOf(e.type, e.content)
  return {
    id: e.id || String(e.seq),
    seq: e.seq,
    user: e.user,
    text: file?.name ?? e.content,
    at: e.time.getTime(),
    state: stateOf(o),
    edited: (e.fold?.versions ?? 0) > 0,
    gone: e.removed || (e.fold?.gone ?? false),
    reactions: e.fold?.reactions ?? [],
    replies: e.fold?.replies ?? 0,
    mentions: [...(e.mentions ?? [])],
    ...(e.replyTo && { replyTo: e.replyTo }),
    ...(o?.error && { problem: o.error.message }),
    ...(file && { file }),
    ...(notice && { notice }),
    ...(e.stream && e.seq > 0 && { stream: { stored: snapshotOf(e), event: e } }),
  }
}

function stateOf(o: Outgoing | undefined): Line['state'] {
  return !o || o.state === 'committed' ? 'sent' : o.state
}
