// Counts the messages of each room, and answers "/count".
import type { OnCall, OnMessage } from './starling-functions'

export const onMessage: OnMessage = async (message, ctx) => {
  // State is per function and room. It commits together with the messages that this run sends.
  const count = ((await ctx.state.get<number>('count')) ?? 0) + 1
  await ctx.state.set('count', count)
  if (message.content === '/count') await ctx.send(`count ${count}`)
}

export const onCall: OnCall = async (_input, ctx) => {
  return { count: (await ctx.state.get<number>('count')) ?? 0 }
}
