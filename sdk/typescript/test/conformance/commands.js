// One function for each request of the adapter protocol. It takes the request, and a function that writes an item.
import WebSocket from 'ws'
import { openCache } from '../../dist/cache.js'
import { profilesOf } from '../../dist/profiles.js'
import { getPreferences, registerDevice, setPreferences, unregisterDevice } from '../../dist/push.js'
import { searchPage } from '../../dist/search.js'
import { connect, fetchToken, open } from '../../dist/starling.js'
import { openStream, readStream } from '../../dist/streams.js'
import { followThread, listThreads, markThreadRead, unfollowThread } from '../../dist/threads.js'
import { folderStorage } from './folder.js'

const clients = new Map()
const devices = new Map()
const caches = new Map()
const views = new Map()
const endings = new Map()
const writers = new Map()
/** For each room, the functions that remove the listeners of its subscription. */
const listeners = new Map()

const clientOf = (request) => clients.get(request.as)
const roomOf = (request) => clientOf(request).room(request.in)
const writerKey = (request, seq = request.seq) => JSON.stringify([request.as, request.in, seq])
const committed = async (message) => ({ seq: (await message.committed).seq })
const eventAt = async (room, seq) => (await room.history(seq - 1, { limit: 1, linearizable: true })).events[0]

export const errorOf = ({ code, message, retryAfterMs }) => ({ code, message, retryAfterMs })

const conversationOf = ({ room, unread, read, last, notify, unreadReplies, unreadThreads }) => ({ unreadReplies, unreadThreads, notify, room, unread, read, text: last?.text })

function eventOf({ fold, conversation, stream, attachments, ...event }) {
  return {
    ...event, ...fold, stream: stream?.state, conversation: conversation && conversationOf(conversation),
    reactions: fold && Object.fromEntries(fold.reactions.map(({ key, count }) => [key, count])),
    attachments: attachments?.map((file) => ({ ...file, id: file.file_id })),
  }
}

async function stateOf(view) {
  await view.loaded
  return view.state
}

function removeListeners(room) {
  for (const remove of listeners.get(room) ?? []) remove()
}

export const commands = {
  async connect({ as, servers, tokenUrl, device, storage, nearest }) {
    devices.set(as, device)
    clients.set(as, await connect({ servers, nearest, device, WebSocket, getToken: () => fetchToken(tokenUrl), storage: storage ? folderStorage(storage) : undefined }))
  },
  suspend: (r) => clientOf(r).suspend(),
  resume: (r) => clientOf(r).resume(),
  async close(r) {
    clientOf(r).close()
    await caches.get(r.as)?.flush()
  },

  async open({ as, app, servers, tokenUrl, device, storage: folder, maxRooms, maxMessages }) {
    const storage = folderStorage(folder)
    const client = await open({ app, user: as, servers, device, WebSocket, getToken: () => fetchToken(tokenUrl), storage })
    client.on('end', ({ code }) => endings.set(client, code))
    clients.set(as, client)
    caches.set(as, openCache(client, { cluster: 'test', storage, maxRooms, maxMessages }))
  },
  state: (r) => ({ closed: endings.get(clientOf(r)) }),
  openRoom(r) {
    views.set(roomOf(r), caches.get(r.as).room(r.in))
    return commands.cachedRoom(r)
  },
  async cachedRoom(r) {
    const { messages, head, current, error } = await stateOf(views.get(roomOf(r)))
    return { cursor: head, current, error: error?.message, messages: messages.map(eventOf) }
  },
  closeRoom: (r) => views.get(roomOf(r)).close(),
  async cachedConversations(r) {
    const { conversations, current } = await stateOf(caches.get(r.as).conversations)
    return { current, conversations: conversations.map(conversationOf) }
  },
  failedSends: async (r) => (await stateOf(caches.get(r.as).failed)).map(({ event, error }) => ({ room: event.room, content: event.content, code: error.code })),
  flush: (r) => caches.get(r.as).flush(),
  clear: (r) => caches.get(r.as).clear(),

  create: (r) => committed(roomOf(r).create(r.access)),
  send: (r) => committed(roomOf(r).send(r.content, { replyTo: r.replyTo, thread: r.thread, alsoInRoom: r.alsoInRoom, mentions: r.mentions })),
  edit: (r) => committed(roomOf(r).edit(r.target, r.content)),
  delete: (r) => committed(roomOf(r).delete(r.target)),
  react: (r) => committed(roomOf(r).react(r.target, r.key)),
  unreact: (r) => committed(roomOf(r).unreact(r.target, r.key)),
  join: (r) => committed(roomOf(r).join()),
  leave: (r) => committed(roomOf(r).leave()),
  invite: (r) => committed(roomOf(r).invite(r.subject)),
  kick: (r) => committed(roomOf(r).kick(r.subject)),
  ban: (r) => committed(roomOf(r).ban(r.subject)),
  setRole: (r) => committed(roomOf(r).setRole(r.subject, r.role)),
  publish: (r) => committed(roomOf(r).publish({ kind: r.kind, content: r.content, target: r.target, key: r.key, subject: r.subject, undo: r.undo })),
  async upload(r) {
    const file = await roomOf(r).upload(new Blob([r.data], { type: r.mime }), { name: r.name })
    return committed(roomOf(r).send(r.content, { attachments: [file] }))
  },
  async sendAll(r, item) {
    // At the default level, a node may take over the retries that the transcripts expect of the SDK.
    const messages = r.contents.map((content) => roomOf(r).send(content, { level: 'committed' }))
    await Promise.all(messages.map((message) => message.stored))
    item({ queued: true })
    return Promise.all(messages.map(committed))
  },

  async subscribe(r, item) {
    const room = roomOf(r)
    removeListeners(room)
    const added = [room.on('event', (event) => item({ event: eventOf(event) })), room.on('signals', ({ typing }) => item({ typing }))]
    listeners.set(room, added)
    await room.subscribe({ after: r.after })
    added.push(room.on('end', (error) => item({ ended: errorOf(error) })))
  },
  unsubscribe: (r) => roomOf(r).unsubscribe(),
  async messages(r) {
    const { after, before, oldest, thread, pinned, limit } = r
    return (await roomOf(r).messages({ after, before, oldest, thread, pinned, limit, linearizable: true })).events.map(eventOf)
  },
  events: async (r) => (await roomOf(r).history(r.after, { limit: r.limit, linearizable: true })).events.map(eventOf),
  conversations: async (r) => (await clientOf(r).conversations({ linearizable: true })).conversations.map(conversationOf),
  async markRead(r) {
    await roomOf(r).markRead(await eventAt(roomOf(r), r.seq)).committed
  },
  explainSearch: (r) => searchPage(clientOf(r), r.query, { room: r.in }),
  search: async (r) => (await searchPage(clientOf(r), r.query, { room: r.in, linearizable: true })).hits.map((hit) => eventOf(hit.event)),

  followThread: (r) => committed(followThread(roomOf(r), r.thread)),
  unfollowThread: (r) => committed(unfollowThread(roomOf(r), r.thread)),
  markThreadRead: (r) => committed(markThreadRead(roomOf(r), r.thread, r.seq)),
  async threads(r) {
    const pages = []
    do pages.push(await listThreads(clientOf(r), { unread: r.unread, limit: r.limit, pageToken: pages.at(-1)?.next, linearizable: true }))
    while (pages.at(-1).next)
    return pages.map((page) => page.threads.map((thread) => ({ ...thread, root: thread.root?.preview, text: thread.lastReply?.preview })))
  },

  setTyping: (r) => roomOf(r).setTyping(r.typing),
  setPresence: (r) => clientOf(r).setPresence(r.state),
  watchPresence(r, item) {
    clientOf(r).on('presence', item)
    clientOf(r).watchPresence(r.users)
  },
  setProfile: (r) => profilesOf(clientOf(r)).set({ name: r.name }),
  getProfile: (r) => profilesOf(clientOf(r)).get(r.user),
  registerPush: (r) => registerDevice(clientOf(r), { device: devices.get(r.as), provider: r.provider, address: r.address, exclusive: r.exclusive, thread_badge: r.threadBadge }),
  getPushPreferences: (r) => getPreferences(clientOf(r)),
  setPushLevel: (r) => setPreferences(clientOf(r), { level: r.level }),
  setQuietHours: (r) => setPreferences(clientOf(r), { quiet_hours: r.zone ? { start: r.begin, end: r.end, time_zone: r.zone } : null }),
  async setNotify(r) {
    await roomOf(r).mark({ notify: r.level }).committed
  },
  unregisterPush: (r) => unregisterDevice(clientOf(r), devices.get(r.as)),

  async readStream(r, item) {
    const { text, state } = await readStream(roomOf(r), await eventAt(roomOf(r), r.seq), { onUpdate: (snapshot) => item({ text: snapshot.text }) }).done
    return { text, state }
  },
  async openStream(r) {
    const writer = await openStream(roomOf(r))
    writers.set(writerKey(r, writer.seq), writer)
    return { seq: writer.seq }
  },
  appendStream: (r) => writers.get(writerKey(r)).append(r.text),
  async endStream(r) {
    await writers.get(writerKey(r)).end()
  },
}
