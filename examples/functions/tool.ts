// Lets a bot look up the asker's order in your backend. Deploy it with the host and its key:
//
//   edge-node functions deploy APP orders tool.ts --allow-host shop.example.com --secret-file SHOP_KEY=key.txt
import type { OnTool, Tool } from './starling-functions'

const shop = 'https://shop.example.com'

export const tool: Tool = {
  description: "Look up the status of one of the user's orders",
  parameters: {
    type: 'object',
    properties: { order: { type: 'string', description: 'The order number' } },
    required: ['order'],
  },
  readOnly: true,
}

export const onTool: OnTool<{ order: string }> = async ({ order }, ctx) => {
  // The model chooses the arguments, so take the user from ctx.
  const query = new URLSearchParams({ order, user: ctx.user })
  const response = await ctx.fetch(`${shop}/orders?${query}`, {
    headers: { Authorization: `Bearer ${ctx.secret('SHOP_KEY')}` },
  })
  if (response.status === 404) return 'The user has no such order.'
  if (!response.ok) throw new Error(`the shop answered with status ${response.status}`)
  return response.json()
}
