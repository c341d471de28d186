// One poll per room:
//
//   /poll Lunch? | Pizza | Salad
//   /vote 2
//   /results
//
// Each voter takes one key of the state, so the limit on keys bounds the voters.
import type { Context, Message, OnCall, OnMessage } from './starling-functions'

interface Poll {
  question: string
  options: { text: string; votes: number }[]
}

export const onMessage: OnMessage = async (message, ctx) => {
  const [, command, rest] = /^\/(poll|vote|results)(?:\s+(.*))?$/s.exec(message.content) ?? []
  if (!command) return
  const answer = await run(command, rest ?? '', message, ctx)
  if (answer) await ctx.send(answer, { replyTo: message.seq })
}

// A client can fetch the poll to draw it.
export const onCall: OnCall = (_input, ctx) => ctx.state.get<Poll>('poll')

async function run(command: string, rest: string, message: Message, ctx: Context) {
  if (command === 'poll') return start(rest, ctx)
  const poll = await ctx.state.get<Poll>('poll')
  if (!poll) return 'There is no poll. Start one with /poll.'
  if (command === 'vote') return vote(poll, Number(rest) - 1, message.user, ctx)
  return [poll.question, ...poll.options.map(({ text, votes }) => `${text}: ${votes}`)].join('\n')
}

async function start(text: string, ctx: Context) {
  const [question, ...choices] = text.split('|').map((part) => part.trim()).filter(Boolean)
  if (choices.length < 2 || text.length > 1000) return 'Usage: /poll Question | First option | Second option'
  for (const key of await ctx.state.keys('vote:')) await ctx.state.delete(key)
  await ctx.state.set('poll', { question, options: choices.map((text) => ({ text, votes: 0 })) })
  return [question, ...choices.map((choice, i) => `/vote ${i + 1} for ${choice}`)].join('\n')
}

// A second vote of a user replaces the first.
async function vote(poll: Poll, option: number, user: string, ctx: Context) {
  if (!poll.options[option]) return `Usage: /vote 1 to /vote ${poll.options.length}`
  const earlier = await ctx.state.get<number>(`vote:${user}`)
  if (earlier !== undefined) poll.options[earlier].votes--
  poll.options[option].votes++
  await ctx.state.set(`vote:${user}`, option)
  await ctx.state.set('poll', poll)
}
