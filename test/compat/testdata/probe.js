// Reports what a JavaScript function can see and do.
/** @import { BeforeSend, Context, OnEvent, OnMessage } from '../../../sdk/typescript/dist/functions' */

/**
 * Describes a value and its properties, including those that it inherits from its classes.
 * @param {any} value
 * @param {number} depth
 * @returns {unknown}
 */
function describe(value, depth) {
  const isMethod = typeof value === 'function' && !value.prototype
  if (depth === 0 || isMethod || Object(value) !== value) return (typeof value).slice(0, 3) // a result has at most 32 KiB
  /** @type {Record<string, unknown>} */
  const found = { type: typeof value }
  let owner = value
  do {
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
      if (['globalThis', 'constructor'].includes(name)) continue
      const readable = !property.get || owner === globalThis // some globals load on first use
      found[`$${name}`] ??= readable ? describe(owner[name], depth - 1) : 'accessor'
    }
    owner = Object.getPrototypeOf(owner)
  } while (owner && owner !== Object.prototype && owner !== Function.prototype)
  return found
}

/** @type {BeforeSend} */
export const beforeSend = (draft) => (draft.content === 'draft' ? { action: 'rewrite', content: JSON.stringify(draft) } : { action: 'allow' })

/** @type {OnMessage} */
export const onMessage = (message, ctx) => message.user === 'alice' && ctx.state.set('message', { ...message, content: JSON.parse(message.content) })

/** @type {OnEvent} */
export const onEvent = (event, ctx) => event.kind === 'react' && ctx.state.set('event', event)

/** @type {(input: string, ctx: Context) => Promise<unknown>} */
export const onCall = async (input, ctx) => {
  if (input === 'globals') return describe(globalThis, 3)
  const [message, event] = [await ctx.state.get('message'), await ctx.state.get('event')]
  if (!message || !event) throw new Error('onMessage or onEvent has not run')
  await ctx.state.delete('event')
  await ctx.send('sent', { type: 'note', replyTo: 2, mentions: ['alice'], silent: true })
  console.warn('logged', { a: 1 })
  const response = await ctx.fetch(input, { method: 'PUT', headers: { 'X-Probe': 'header' }, body: 'body' })
  return {
    message,
    event,
    ctx: [ctx, describe(ctx, 2)],
    keys: [await ctx.state.keys(), await ctx.state.keys('x')],
    history: await ctx.history({ limit: 1, before: 3 }),
    response: [describe(response, 2), response.status, await response.json(), await (await fetch(input)).text()],
    secret: btoa(ctx.secret('KEY')),
    web: [new TextDecoder().decode(new TextEncoder().encode('é')), `${new URLSearchParams({ a: 'b c' })}`, crypto.randomUUID().length],
  }
}
