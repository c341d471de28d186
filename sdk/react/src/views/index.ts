import type { ComponentType, ReactNode } from 'react'
import { type Parts, replaceable } from '../ui/components.js'
import { onDemand } from '../ui/on-demand.js'

function view<Name extends keyof typeof import('./views.js')>(name: Name): (props: Parts[Name]) => ReactNode {
  return replaceable(
    name,
    onDemand(async () => (await import('./views.js'))[name] as ComponentType<Parts[Name]>),
  )
}

/** A dialog to find, preview, join and create public channels. */
export const ChannelBrowser = view('ChannelBrowser')
/** A dialog that creates a public channel. */
export const NewChannel = view('NewChannel')
/** A dialog that changes a room's topic. */
export const TopicDialog = view('TopicDialog')
/** A dialog in which a room's admins create and revoke its incoming webhooks. */
export const IncomingWebhooks = view('IncomingWebhooks')
/** The messages that the user has saved. */
export const SavedMessages = view('SavedMessages')
/** A dialog that sets the user's status. */
export const StatusDialog = view('StatusDialog')
