import assert from 'node:assert/strict'
import test from 'node:test'
import { runBot } from '../dist/chatai.js'
import { profilesOf } from '../dist/profiles.js'
import { directRoom } from '../dist/starling.js'
import { cancelStream } from '../dist/streams.js'
import { fresh, join, servers } from './mesh.js'
import { Queue, aborted, replies } from './streaming.js'

const timeout = 30_000
const echo = ({ messages }) => ['you said ', messages.at(-1).content]

/** Connects a user to a direct room with a new bot. `start` runs an instance of the bot. */
async function setup(t) {
  const name = fresh('bot')
  const alice = await join(t, 'alice')
  const room = alice.room(directRoom('alice', name))
  const errors = []
  const start = async (handler, options = {}, from = servers) =>
    runBot(await join(t, name, { servers: from }), handler, { onError: (error) => errors.push(error), ...options })
  return { name, alice, room, start, errors, ...await replies(room) }
}

const finalText = async (answer) => (await (await answer).done).text

test('a bot answers direct messages in order, with their context', { timeout }, async (t) => {
  const { room, start, answer, errors } = await setup(t)
  const contexts = []
  await start((trigger) => { contexts.push(trigger.messages.map(({ role, content }) => `${role}: ${content}`)); return `answer ${contexts.length}` })
  const [one, two] = [room.send('one'), room.send('two')]
  assert.deepEqual([await finalText(answer(one)), await finalText(answer(two))], ['answer 1', 'answer 2'])
  assert.equal(await finalText(answer(room.send('/regenerate'))), 'answer 3')
  await finalText(answer(room.send('three')))
  const upToTwo = ['user: one', 'assistant: answer 1', 'user: two']
  assert.deepEqual(contexts, [['user: one'], upToTwo, upToTwo, [...upToTwo, 'assistant: answer 3', 'user: three']])
  assert.deepEqual(errors, [])
})

test('in other rooms a bot answers only mentions, and in their thread', { timeout }, async (t) => {
  const { name, alice, start, errors } = await setup(t)
  const [open, group] = [alice.room(fresh('open')), alice.room(fresh('group'))]
  await open.send('hello').committed
  await group.create('group').committed
  await group.invite(name).committed
  await (await join(t, name)).room(group.name).join().committed
  await start(({ messages }) => messages.map(({ content }) => content).join('|'), { rooms: [open.name], contextMessages: 2 })
  for (const room of [open, group]) {
    const { all, answer } = await replies(room)
    room.send('too old')
    const { seq } = await room.send('chatter').committed
    assert.equal(await finalText(answer(room.send('hi', { mentions: [name] }))), 'alice: chatter|alice: hi')
    assert.equal(await finalText(answer(room.send('why?', { mentions: [name], thread: seq }))), 'alice: chatter|alice: why?')
    assert.deepEqual(all.map((event) => event.thread), [undefined, seq])
  }
  assert.deepEqual(errors, [])
})

test('a bot reads names, and can tell namesakes apart', { timeout }, async (t) => {
  const { name, start } = await setup(t)
  const [one, other] = [await join(t, fresh('user')), await join(t, fresh('user'))]
  for (const client of [one, other]) await profilesOf(client).set({ name: 'Sam Lee' })
  const room = one.room(fresh('open'))
  await room.send('hello').committed
  await start(echo, { rooms: [room.name] })
  const { answer } = await replies(room)
  assert.equal(await finalText(answer(room.send(`ask @${other.user}`, { mentions: [name, other.user] }))), 'you said Sam Lee: ask @Sam Lee (2)')
})

test('two instances give one answer to each trigger', { timeout }, async (t) => {
  const { room, start, answer, all, errors } = await setup(t)
  await Promise.all([start(echo), start(echo, {}, [...servers].reverse())])
  const sent = ['a', 'b', 'c', 'd'].map((text) => room.send(text))
  for (const message of sent) assert.equal(await finalText(answer(message)), `you said ${message.event.content}`)
  await finalText(answer(room.send('last')))
  assert.equal(all.length, 5)
  assert.deepEqual(errors, [])
})

test('a restarted bot takes over its open answer, and answers what it missed', { timeout }, async (t) => {
  const { room, start, answer, all, errors } = await setup(t)
  const first = await start(({ message, answer, signal }) => {
    if (message.content === 'before') return 'done before'
    answer.append('interrupted')
    return aborted(signal).then(() => {})
  })
  await finalText(answer(room.send('before')))
  const open = await answer(room.send('during'))
  await open.until('interrupted')
  first.stop()
  const missed = room.send('after')
  await missed.committed

  const asked = []
  await start((trigger) => { asked.push(trigger.message.content); return echo(trigger) }, { takeoverMs: 200 })
  const { text, attempt } = await open.done
  assert.deepEqual([text, attempt], ['you said during', 1])
  assert.equal(await finalText(answer(missed)), 'you said after')
  assert.deepEqual([asked, all.length, errors], [['during', 'after'], 3, []])
})

test('cancel and /stop abort the handler, even one that never returns', { timeout }, async (t) => {
  const { room, start, answer, errors } = await setup(t)
  const signals = new Queue()
  await start(({ answer, signal }) => { signals.push(signal); answer.append('so far'); return new Promise(() => {}) })
  for (const stop of [(seq) => cancelStream(room, seq), () => room.send('/stop')]) {
    const open = await answer(room.send('go'))
    await stop((await open.until('so far')).seq)
    await aborted(await signals.next())
    const { state, text } = await open.done
    assert.deepEqual([state, text], ['cancelled', 'so far'])
  }
  assert.deepEqual(errors, [])
})

test("/regenerate in a shared room repeats the asker's question", { timeout }, async (t) => {
  const { name, alice, start } = await setup(t)
  const room = alice.room(fresh('open'))
  await room.send('hello').committed
  const bobs = (await join(t, 'bob')).room(room.name)
  const { answer } = await replies(room)
  await start(echo, { rooms: [room.name] })
  const ask = (from, text) => finalText(answer(from.send(text, { mentions: [name] })))
  const [one, two] = [await ask(room, 'one'), await ask(bobs, 'two')]
  assert.deepEqual([await ask(room, '/regenerate'), await ask(bobs, '/regenerate'), await ask(room, '/regenerate')], [one, two, one])
})

test('a forwarded command is an ordinary question', { timeout }, async (t) => {
  const { alice, room, start, answer } = await setup(t)
  const source = alice.room(fresh('source'))
  await start(echo)
  for (const command of ['/regenerate', '/stop']) {
    const { seq } = await source.send(command).committed
    assert.equal(await finalText(answer(room.forward(source.name, seq))), `you said ${command}`)
  }
})

test('an exception or an empty answer is a visible failure that hides the error', { timeout }, async (t) => {
  const { room, start, answer, errors } = await setup(t)
  await start(({ message }) => { if (message.content === 'throw') throw new Error('key sk-123'); return [] })
  for (const question of ['throw', 'empty']) {
    const { state, text } = await (await answer(room.send(question))).done
    assert.deepEqual([state, text], ['failed', 'The bot could not answer. Try again later.'])
  }
  assert.match(errors.join('\n'), /sk-123\n.*produced no text/)
})

test('two bots stop answering each other after three replies', { timeout }, async (t) => {
  const [a, b] = [await join(t, fresh('bot')), await join(t, fresh('bot'))]
  for (const client of [a, b]) await runBot(client, () => 'and you?')
  const room = a.room(directRoom(a.user, b.user))
  const { all, answer } = await replies(room)
  let next = room.send('how are you?')
  for (let hop = 0; hop < 3; hop++) next = { committed: (await answer(next)).done }
  const { seq } = await next.committed
  // A bot moves its read position past a message only after it has dealt with it.
  while (!(await room.readers()).some(({ user, read_seq }) => user === a.user && read_seq > seq)) await new Promise((resolve) => setTimeout(resolve, 50))
  const { events } = await room.messages({ linearizable: true })
  assert.deepEqual([all.length, events.filter((event) => event.replyTo === seq)], [3, []])
})

test('invalid options are named', { timeout }, async (t) => {
  const client = await join(t, 'alice')
  await assert.rejects(runBot(client, echo, { contextMessages: 201 }), /invalid contextMessages 201/)
  await assert.rejects(runBot(client, { rooms: [] }), /must be a function/)
})
