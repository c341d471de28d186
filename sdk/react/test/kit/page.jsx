// The page of the component tests. They change its props with `update`.
import { fetchToken } from '@starling-im/client'
import * as kit from '@starling-im/react'
import '@starling-im/react/styles.css'
import { StrictMode, useState, version } from 'react'
import { createRoot } from 'react-dom/client'

const components = {
  Avatar: (props) => (
    <span data-custom-avatar>
      <kit.Avatar {...props} />
    </span>
  ),
  MessageMenu: (props) => <kit.MessageMenu {...props} items={props.items.filter(({ icon }) => icon === 'copy')} />,
  messageTypes: { order: ({ message }) => <output>Order {JSON.parse(message.text).id}</output> },
}

function Room({ room, thread, target, markRead, settings, update }) {
  Object.assign(window, { client: kit.useClient(), cache: kit.useCache() })
  return (
    <main className="starling-layout">
      <kit.RoomHeader room={room} headingLevel={1} />
      <kit.MessageList room={room} target={target} markRead={markRead} onOpenThread={(thread) => update({ thread })} />
      <kit.Composer room={room} />
      {thread && <kit.Thread room={room} root={thread} onClose={() => update({ thread: undefined })} />}
      {settings && <kit.Members room={room} />}
      {settings && <kit.NotificationSettings />}
    </main>
  )
}

function WholeChat({ at, update }) {
  kit.useTabNotifications({ room: at.room, onOpen: (at) => update({ at }) })
  return <kit.Chat location={at} messageLink={JSON.stringify} />
}

function Page() {
  const [props, setProps] = useState(() => JSON.parse(new URLSearchParams(location.search).get('props')))
  const { servers, user, app, cache, dir, custom, chinese } = props
  const update = (change) => setProps((old) => ({ ...old, ...change }))
  Object.assign(window, { update, version, clearDrafts: kit.clearDrafts })
  const room = props.at ? <WholeChat at={props.at} update={update} /> : <Room {...props} update={update} />
  return (
    <kit.StarlingProvider {...{ servers, user, app, cache }} getToken={() => fetchToken(`/token/${user}`)}>
      {custom || dir ? (
        <kit.UIProvider dir={dir} components={custom && components} labels={chinese && kit.chineseLabels}>
          {room}
        </kit.UIProvider>
      ) : (
        room
      )}
    </kit.StarlingProvider>
  )
}

createRoot(document.getElementById('root')).render(
  <StrictMode>
    <Page />
  </StrictMode>,
)
