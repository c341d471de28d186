/**
 * Stores its input, if there is one, and returns the stored state and a secret.
 * @type {(count: number | null, ctx: import('../../../sdk/typescript/dist/functions').Context) => Promise<unknown>}
 */
export const onCall = async (count, ctx) => {
  if (count) await ctx.state.set('count', count)
  ctx.log('called')
  return { count: await ctx.state.get('count'), secret: [...ctx.secret('KEY')] }
}
