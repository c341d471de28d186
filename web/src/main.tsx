import { render } from 'preact'
import { enter } from './mesh'
import { rememberedToken } from './notifications'
import { sessionStore } from './storage'
import './style.css'
import './panels.css'
import './dialogs.css'
import './text.css'
import './answer.css'
import { App } from './view/app'
import { say } from './words'

/** The link by which a user comes has their token behind the #, which goes to no server. */
function tokenOf(l: Location): string | null {
  const token = new URLSearchParams(l.hash.slice(1)).get('token')
  if (token) {
    sessionStore.setItem('token', token)
    history.replaceState(null, '', l.pathname + l.search)
  }
  const known = sessionStore.getItem('token') ?? rememberedToken()
  if (known) sessionStore.setItem('token', known)
  return known
}

const page = document.getElementById('page')!
document.documentElement.lang = navigator.language
const token = tokenOf(location)
if (!token) {
  render(<main class="empty">{say('To sign in, open a link printed by edge-node dev or edge-node apps chat-link.')}</main>, page)
} else {
  render(<main class="empty">{say('connecting')}…</main>, page)
  enter(token).then(
    (chat) => render(<App chat={chat} />, page),
    (err: Error) => render(<main class="empty">{err.message}</main>, page),
  )
}
