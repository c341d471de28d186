// Posts a reminder each morning.
import type { OnSchedule, Schedule } from './starling-functions'

export const schedule: Schedule = { cron: '0 9 * * *', timezone: 'Europe/Berlin', room: 'general' }

export const onSchedule: OnSchedule = async (_tick, ctx) => {
  const day = ((await ctx.state.get<number>('day')) ?? 0) + 1
  await ctx.state.set('day', day)
  await ctx.send(`Day ${day}: the stand-up starts in 15 minutes.`)
}
