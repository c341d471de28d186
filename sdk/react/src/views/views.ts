// The rarely used views. They load together, because each further chunk would split the code that they share with the chat.
export { ChannelBrowser } from './channel-browser.js'
export { NewChannel, TopicDialog } from './channel-forms.js'
export { SavedMessages } from './saved-messages.js'
export { StatusDialog } from './status-dialog.js'
export { IncomingWebhooks } from './webhooks.js'
