// The rarely used views. They load together, because each further chunk would split the code that they share with the chat.

export { ForwardDialog, ReadersDialog, ReportDialog } from '../message/dialogs.js'
export { Members } from '../shell/members.js'
export { MessageSearch } from '../shell/message-search.js'
export { PinnedMessages } from '../shell/pinned-messages.js'
export { ProfileCard } from '../shell/profile-card.js'
export { ThreadList } from '../shell/thread-list.js'
export { ChannelBrowser } from './channel-browser.js'
export { NewChannel, TopicDialog } from './channel-forms.js'
export { SavedMessages } from './saved-messages.js'
export { StatusDialog } from './status-dialog.js'
export { IncomingWebhooks } from './webhooks.js'
