import { fetchToken } from '@starling-im/client'
import { endToEnd } from '@starling-im/client/e2ee'
import { Chat, StarlingProvider } from '@starling-im/react'
import '@starling-im/react/styles.css'
import { createRoot } from 'react-dom/client'

const user = new URLSearchParams(location.search).get('user') ?? 'alice'
const getToken = () => fetchToken(`/token?${new URLSearchParams({ user })}`)

const encryption = endToEnd({
  publicKey: import.meta.env.CHAT_E2EE_PUBLIC_KEY,
  required: (room) => room.startsWith('dm/'),
  async certify(key) {
    const response = await fetch(`/certify?${new URLSearchParams({ user, key })}`, { method: 'POST' })
    if (!response.ok) throw new Error(await response.text())
    return response.text()
  },
})

createRoot(document.getElementById('root')).render(
  <StarlingProvider servers={import.meta.env.CHAT_URL} nearest user={user} getToken={getToken} encryption={encryption}>
    <Chat headingLevel={1} />
  </StarlingProvider>,
)
