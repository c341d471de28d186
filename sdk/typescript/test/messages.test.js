// Tests metadata, attachments, forwarding, previews and search against real nodes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { searchMessages, searchPage, splitHighlights } from '../dist/search.js'
import { directRoom, inboxOf } from '../dist/starling.js'
import { fresh, join } from './mesh.js'
import { Kept, Wire } from './wire.js'

const timeout = 30_000
const linearizable = true

const newest = async (room) => (await room.messages({ limit: 1, linearizable })).events[0]

test('a message has metadata and attachments; an edit keeps, replaces or clears the metadata', { timeout }, async (t) => {
  const room = (await join(t, 'alice')).room(fresh('rich'))
  await room.send('first').committed
  const attachments = await Promise.all(['a', 'b'].map((name) => room.upload(new Blob([name], { type: 'text/plain' }), { name })))
  const metadata = { order: 7, tags: ['新'] }
  const sent = room.send('two files', { attachments, metadata })
  assert.deepEqual([sent.event.attachments, sent.event.metadata], [attachments, metadata])
  const { seq } = await sent.committed

  for (const [options, wanted] of [[{}, metadata], [{ metadata: { order: 8 } }, { order: 8 }], [{ metadata: {} }, {}]]) {
    await room.edit(seq, 'edited', options).committed
    const message = await newest(room)
    assert.deepEqual([message.attachments, message.metadata], [attachments, wanted])
  }
  await assert.rejects(room.send('big', { metadata: { text: 'x'.repeat(5000) } }).committed, { code: 'too_large' })
})

test('a forward names the author, and takes effect once although its answer is lost and the client restarts', { timeout }, async (t) => {
  const [name, wire, store] = [fresh('forwarder'), new Wire(), new Kept()]
  const [alice, before] = [await join(t, 'alice'), await join(t, name, { transports: [wire], store })]
  const [source, target] = [alice.room(fresh('source')), alice.room(fresh('target'))]
  const { seq, time } = await source.send('worth sharing').committed
  await target.send('first').committed
  await target.follow({ after: 1 })

  wire.loses = () => true
  before.room(target.name).forward(source.name, seq)
  const event = await target.once('event')
  assert.deepEqual([event.user, event.content, event.forward], [name, 'worth sharing', { room: source.name, seq, user: 'alice', time }])
  const left = new Map(store.messages)
  before.close()

  const after = await join(t, name, { store: Object.assign(new Kept(), { messages: left }) })
  const ack = await after.outgoing()[0].committed
  assert.deepEqual([ack.seq, ack.duplicate, (await newest(target)).seq], [event.seq, true, event.seq])
  await assert.rejects(after.room(target.name).forward(source.name, 99).committed, { code: 'not_found' })
})

test("a member's metadata is in the room's info, and is no message", { timeout }, async (t) => {
  const room = (await join(t, 'alice')).room(fresh('club'))
  await room.create('group').committed
  await room.follow({ after: 1 })
  const [event] = await Promise.all([room.once('event'), room.setMemberMetadata({ nickname: 'Al' }).committed])
  assert.deepEqual([event.kind, event.subject, event.content], ['describe', 'alice', '{"nickname":"Al"}'])
  assert.deepEqual((await room.info()).people[0].metadata, { nickname: 'Al' })
  assert.equal((await newest(room)).kind, 'create')
  await room.setMemberMetadata(undefined).committed
  assert.equal((await room.info()).people[0].metadata, undefined)
})

test("a conversation's preview is never raw JSON, and falls back to the text", { timeout }, async (t) => {
  const [sender, reader] = [await join(t, fresh('sender')), await join(t, fresh('reader'))]
  const [room, inbox] = [sender.room(directRoom(sender.user, reader.user)), reader.room(inboxOf(reader.user))]
  await inbox.follow({ after: 0 })
  for (const [content, type, preview] of [['plain', '', 'plain'], ['{"text":"a card"}', 'card', 'a card']]) {
    const arrived = new Promise((resolve) => inbox.on('event', ({ conversation }) => conversation?.last?.text === content && resolve(conversation.last)))
    room.send(content, { type })
    assert.equal((await arrived).preview, preview)
  }
})

const marked = (highlighted) => splitHighlights(highlighted).map(({ text, match }) => (match ? `[${text}]` : text)).join('')

test('search pages through all hits, with highlights as string indexes', { timeout }, async (t) => {
  const client = await join(t, fresh('seeker'))
  const room = client.room(fresh('searched'))
  await room.create('group').committed
  const file = await room.upload(new Blob(['x']), { name: '🦜 café menu.txt' })
  room.send('🦜 é 会议 Café, café!')
  room.send('nothing here')
  room.send(JSON.stringify(file), { type: 'file' })
  await room.send('attached', { attachments: [await room.upload(new Blob(['y']), { name: 'other.txt' }), file] }).committed

  const hits = []
  for await (const hit of searchMessages(client, 'café', { room: room.name, limit: 1, linearizable })) hits.push([hit, ...hit.attachments].map(marked))
  assert.deepEqual(hits, [['attached', 'other.txt', '🦜 [café] menu.txt'], ['🦜 [café] menu.txt'], ['🦜 é 会议 [Café], [café]!']])

  const page = await searchPage(client, '会议', { room: room.name, linearizable })
  const [{ event, highlights }] = page.hits
  assert.deepEqual([event.room, event.user, event.kind, highlights, page.cursor, page.incomplete], [room.name, client.user, 'message', [{ start: 5, end: 7 }], '', false])
  assert.deepEqual((await searchPage(client, 'absent')).hits, [])
  await assert.rejects(searchPage(client, '"open'), { code: 'bad_request' })
})

test('a message is unread after the user has marked their own copy of a sent one', { timeout }, async (t) => {
  const [ann, bob] = [await join(t, fresh('ann')), await join(t, fresh('bob'))]
  const room = ann.room(directRoom(ann.user, bob.user))
  await room.react((await room.send('first').committed).seq, '👍').committed // an event that is not a message
  const sent = room.send('second')
  await sent.committed
  await room.markRead(sent.event).committed
  const { seq } = await bob.room(room.name).send('reply').committed
  let entry
  while (entry?.head !== seq) [entry] = (await ann.conversations({ linearizable })).conversations
  assert.deepEqual([entry.read, entry.unread], [sent.event.seq, 1])
})
