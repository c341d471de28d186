'use client'
import { fetchToken } from '@starling-im/client'
import { Chat, StarlingProvider } from '@starling-im/react'
import '@starling-im/react/styles.css'
import { SignOut } from './sign-out'

export function Messenger({ url, app, user }: { url: string; app: string; user: string }) {
  return (
    <StarlingProvider servers={url} nearest app={app} user={user} cache={{ cluster: url }} getToken={() => fetchToken('/api/chat-token')}>
      <SignOut />
      <Chat defaultRoom="team" headingLevel={1} />
    </StarlingProvider>
  )
}
