// The function that functions.test.js calls. TestSDKs deploys it.
export async function onCall(input, ctx) {
  if (input === null) throw new Error('nothing to add')
  const sum = ((await ctx.state.get('sum')) ?? 0) + input.add
  await ctx.state.set('sum', sum)
  return { sum, user: ctx.user }
}
