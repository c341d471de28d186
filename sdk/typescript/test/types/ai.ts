// The bot helper and the transport must fit the types of the ai and openai packages under --strict.
import { connect } from '@starling-im/client'
import { StarlingChatTransport, type StarlingUIMessage } from '@starling-im/client/ai-sdk'
import { runBot } from '@starling-im/client/chatai'
import { type ChatInit, type UIMessage, streamText } from 'ai'
import OpenAI from 'openai'

const client = await connect({ servers: 'chat.example.org:7400', getToken: () => 'token' })

await runBot(client, ({ messages, signal }) => new OpenAI().chat.completions.create({ model: 'm', messages, stream: true }, { signal }))
await runBot(client, ({ messages, signal }) => streamText({ model: 'm', messages, abortSignal: signal }).textStream)
await runBot(client, ({ messages }) => streamText({ model: 'm', messages }).fullStream)

const transport = new StarlingChatTransport({ client, bot: 'assistant' })
export const typed: ChatInit<StarlingUIMessage> = { transport, messages: await transport.loadMessages() }
export const plain: ChatInit<UIMessage> = { transport, messages: await transport.loadMessages() }
