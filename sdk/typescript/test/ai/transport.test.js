// Runs the ai package's own chat client through the transport, against a built-in bot and against runBot.
// STARLING_BIN is the edge-node program.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import test from 'node:test'
import { promisify } from 'node:util'
import { AbstractChat, simulateReadableStream, streamText, validateUIMessages } from 'ai'
import { MockLanguageModelV4 } from 'ai/test'
import OpenAI from 'openai'
import { StarlingChatTransport } from '../../dist/ai-sdk.js'
import { runBot } from '../../dist/chatai.js'
import { directRoom } from '../../dist/starling.js'
import { approveToolCall, openStream } from '../../dist/streams.js'
import { app, fresh, join, servers, tokenOf } from '../mesh.js'
import { Queue, replies, stored } from '../streaming.js'
import { Wire } from '../wire.js'
import { startModel } from './model.js'

const timeout = 60_000

/** The state that a UI framework would provide. */
class Chat extends AbstractChat {
  constructor(transport, messages = []) {
    const changes = new Queue()
    const state = {
      status: 'ready', messages, snapshot: (value) => structuredClone(value),
      pushMessage(message) { this.replaceMessage(this.messages.length, message) },
      popMessage() { this.messages = this.messages.slice(0, -1) },
      replaceMessage(index, message) {
        this.messages = this.messages.toSpliced(index, 1, structuredClone(message))
        changes.push(true)
      },
    }
    super({ id: 'chat', transport, state })
    this.changes = changes
  }

  get texts() {
    return this.messages.map(({ role, parts }) => `${role}: ${parts.filter((part) => part.type === 'text').map((part) => part.text).join('|')}`)
  }

  async until(text) {
    while (this.texts.at(-1) !== `assistant: ${text}`) await this.changes.next()
  }
}

/** Opens a chat as a page does: it connects, and loads the history. */
async function page(t, bot, options = {}, transportOptions = {}) {
  const client = await join(t, 'alice', options)
  const transport = new StarlingChatTransport({ client, bot, ...transportOptions })
  return { client, room: client.room(directRoom('alice', bot)), chat: new Chat(transport, await transport.loadMessages('chat')) }
}

/** Adds a built-in bot. */
function putBot(bot, url, settings = {}) {
  const put = promisify(execFile)(process.env.STARLING_BIN, ['bots', 'put', app, bot, '--file', '-', '--context', process.env.STARLING_CONTEXT])
  put.child.stdin.end(JSON.stringify({ url, model: 'scripted', ...settings }))
  return put
}

const backends = {
  'a built-in bot': (_t, bot, url) => putBot(bot, url),
  async 'runBot with the openai package'(t, bot, baseURL) {
    const openai = new OpenAI({ baseURL, apiKey: 'none', maxRetries: 0 })
    await runBot(await join(t, bot), ({ messages, signal }) => openai.chat.completions.create({ model: 'scripted', messages, stream: true }, { signal }), { rooms: [`${bot}-chat`], onError: () => {} })
  },
}

for (const [backend, install] of Object.entries(backends)) {
  const scenario = (name, run) => test(`${backend}: ${name}`, { timeout }, async (t) => {
    const [bot, model] = [fresh('bot'), await startModel(t)]
    await install(t, bot, model.url)
    await run(t, bot, model)
  })

  scenario('send, regenerate and load the history', async (t, bot, model) => {
    const { chat, room } = await page(t, bot)
    await chat.resumeStream()
    assert.deepEqual([chat.status, chat.messages], ['ready', []])

    const sent = chat.sendMessage({ text: 'hi' })
    const request = await model.next()
    request.think('a greeting')
    request.say('Hello')
    await chat.until('Hello')
    assert.equal(chat.status, 'streaming')
    request.end(' there')
    await sent
    assert.deepEqual([chat.status, chat.texts], ['ready', ['user: hi', 'assistant: Hello there']])
    assert.equal(chat.lastMessage.parts.find((part) => part.type === 'reasoning').text, 'a greeting')
    const { stream } = await stored(room, chat.lastMessage.metadata.seq)
    assert.deepEqual([stream.inputTokens, stream.outputTokens], [7, 5])

    const regenerated = chat.regenerate()
    const again = await model.next()
    assert.deepEqual(again.dialogue, ['user: hi'])
    again.end('Hi!')
    await regenerated
    assert.deepEqual(chat.texts, ['user: hi', 'assistant: Hi!'])

    const { chat: reloaded } = await page(t, bot)
    await reloaded.resumeStream()
    assert.deepEqual(reloaded.texts, chat.texts)
    assert.equal(reloaded.lastMessage.id, chat.lastMessage.id)
    await validateUIMessages({ messages: reloaded.messages })
  })

  scenario('a lost connection and a reload do not cancel, and the answer resumes on another node', async (t, bot, model) => {
    const wire = new Wire()
    const first = await page(t, bot, { transports: [wire] })
    const sent = first.chat.sendMessage({ text: 'count' })
    const request = await model.next()
    request.say('one')
    await first.chat.until('one')
    wire.cut()
    request.say(' two')
    await first.chat.until('one two')
    first.client.close()
    await sent

    const { chat, client } = await page(t, bot, { servers: servers.at(-1) })
    assert.notEqual(client.node.id, first.client.node.id)
    const replaced = chat.resumeStream()
    await chat.until('one two')
    const resumed = chat.resumeStream() // aborts the first resume
    await replaced
    request.say(' three')
    await chat.until('one two three')
    request.end()
    await resumed
    assert.deepEqual([chat.status, chat.texts, chat.lastMessage.metadata.state], ['ready', ['user: count', 'assistant: one two three'], 'done'])
  })

  scenario('stop ends the generation, also after a resume', async (t, bot, model) => {
    for (const resume of [false, true]) {
      let { chat, client, room } = await page(t, bot)
      void chat.sendMessage({ text: 'go on for ever' })
      const request = await model.next()
      request.say('and')
      await chat.until('and')
      if (resume) {
        client.close();
        ({ chat, room } = await page(t, bot))
        void chat.resumeStream()
        await chat.until('and')
      }
      await chat.stop()
      await request.closed
      const { content, stream } = await stored(room, chat.lastMessage.metadata.seq)
      assert.deepEqual([chat.status, content, stream.state], ['ready', 'and', 'cancelled'])
    }
  })

  scenario('a chat in a shared room mentions the bot', async (t, bot, model) => {
    const { chat } = await page(t, bot, {}, { room: (id) => `${bot}-${id}` })
    for (const [act, text] of [[() => chat.sendMessage({ text: 'hi' }), 'first'], [() => chat.regenerate(), 'second']]) {
      const finished = act()
      const request = await model.next()
      assert.match(request.dialogue.join('\n'), /^user: .*hi$/)
      request.end(text)
      await finished
      assert.deepEqual(chat.texts, ['user: hi', `assistant: ${text}`])
    }
  })

  scenario('a failure of the provider is an error of the chat', async (t, bot, model) => {
    const { chat } = await page(t, bot)
    const sent = chat.sendMessage({ text: 'hi' });
    (await model.next()).refuse(401)
    await sent
    assert.deepEqual([chat.status, chat.lastMessage.metadata.state], ['error', 'failed'])
    assert.match(chat.error.message, /\w+ \w+/)
  })
}

test('the asker approves a tool call of a built-in bot', { timeout }, async (t) => {
  const [bot, model] = [fresh('bot'), await startModel(t)]
  await putBot(bot, model.url, { tools: [{ name: 'refund', description: 'Refunds an order.', url: `${model.url}/tool`, parameters: { type: 'object' } }] })
  const { chat, room } = await page(t, bot)
  const sent = chat.sendMessage({ text: 'refund A-17' })
  const request = await model.next()
  request.call('refund', { order: 'A-17' })
  request.end()
  const call = () => chat.lastMessage.parts.find((part) => part.type === 'data-tool')
  while (call()?.data.status !== 'awaiting_approval') await chat.changes.next()
  await approveToolCall(room, chat.lastMessage.metadata.seq, call().id, true)
  const next = await model.next()
  assert.equal(next.dialogue.at(-1), 'tool: tool got {"order":"A-17"}')
  next.end('Refunded.')
  await sent
  assert.match(chat.texts.at(-1), /Refunded\.$/)
  assert.equal(call().data.status, 'done')
})

/** Sends a question that the test answers itself, with a backend's token. */
async function manual(t) {
  const bot = fresh('bot')
  const { chat, room } = await page(t, bot)
  const botRoom = (await join(t, bot, { getToken: () => tokenOf(bot, 600, { act_as: '*' }) })).room(room.name)
  await botRoom.follow({ after: 0 })
  const asked = botRoom.once('event')
  const sent = chat.sendMessage({ text: 'hi' })
  const { seq } = await asked
  return { bot, chat, sent, open: () => openStream(botRoom, { id: 'answer', replyTo: seq }) }
}

test('a new attempt replaces the text, and tool calls and sources become parts', { timeout }, async (t) => {
  const { chat, sent, open } = await manual(t);
  (await open()).append('first attempt')
  await chat.until('first attempt')
  const writer = await open()
  const call = { id: 'c1', name: 'weather', status: 'running' }
  await writer.setData({ tools: [call] })
  writer.append('second')
  await chat.until('second')
  await writer.end({ data: { tools: [{ ...call, status: 'done' }], sources: [{ source: 'a.md' }, { source: 'a.md' }, { source: 'https://example.org/b' }] } })
  await sent
  const parts = chat.lastMessage.parts.map((part) => [part.type, part.text ?? part.sourceId ?? part.data?.status].join(' ').trim())
  assert.deepEqual(parts.sort(), ['data-tool done', 'source-document a.md', 'source-url https://example.org/b', 'step-start', 'text second'])
})

test('a stop before the answer opens cancels it when it does', { timeout }, async (t) => {
  const { chat, open } = await manual(t)
  await chat.stop()
  const writer = await open()
  assert.equal(await writer.pipe(new Queue()), 'cancelled')
})

test('resume delivers an answer that ended after the history was loaded', { timeout }, async (t) => {
  const { bot, open } = await manual(t)
  const writer = await open()
  const { chat } = await page(t, bot)
  await writer.pipe('just in time')
  await chat.resumeStream()
  assert.deepEqual(chat.texts, ['user: hi', 'assistant: just in time'])
})

test('a bot that never answers, and a file, are errors', { timeout }, async (t) => {
  const { chat } = await page(t, fresh('absent'), {}, { timeoutMs: 100 })
  await chat.sendMessage({ text: 'anyone?' })
  assert.match(chat.error.message, /did not begin to answer within 100 ms/)
  await chat.sendMessage({ text: 'look', files: [{ type: 'file', mediaType: 'text/plain', url: 'data:,x' }] })
  assert.match(chat.error.message, /cannot send a file part/)
})

test('runBot takes the streams of the ai package', { timeout }, async (t) => {
  const chunks = [
    { type: 'reasoning-start', id: 'r' }, { type: 'reasoning-delta', id: 'r', delta: 'hm' }, { type: 'reasoning-end', id: 'r' },
    { type: 'text-start', id: 't' }, { type: 'text-delta', id: 't', delta: 'Hel' }, { type: 'text-delta', id: 't', delta: 'lo' }, { type: 'text-end', id: 't' },
    { type: 'finish', finishReason: { unified: 'stop' }, usage: { inputTokens: { total: 3 }, outputTokens: { total: 2 } } },
  ]
  const model = new MockLanguageModelV4({ doStream: async () => ({ stream: simulateReadableStream({ chunks }) }) })
  const bot = fresh('bot')
  await runBot(await join(t, bot), ({ message, messages, signal }) => streamText({ model, messages, abortSignal: signal })[message.content])
  const room = (await join(t, 'alice')).room(directRoom('alice', bot))
  const { answer } = await replies(room)
  for (const [property, want] of [['textStream', ['Hello', '', 0]], ['fullStream', ['Hello', 'hm', 2]]]) {
    const { text, reasoning, outputTokens } = await (await answer(room.send(property))).done
    assert.deepEqual([text, reasoning, outputTokens], want)
  }
})
