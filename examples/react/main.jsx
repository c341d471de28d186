import { directRoom, fetchToken } from '@starling-im/client'
import { Chat, StarlingProvider } from '@starling-im/react'
import '@starling-im/react/styles.css'
import { createRoot } from 'react-dom/client'

const user = new URLSearchParams(location.search).get('user') ?? 'alice'
const getToken = () => fetchToken(`/token/${encodeURIComponent(user)}`)

createRoot(document.getElementById('root')).render(
  <StarlingProvider servers={import.meta.env.CHAT_URL} nearest user={user} getToken={getToken}>
    <Chat defaultRoom={directRoom(user, 'helper')} headingLevel={1} />
  </StarlingProvider>,
)
