import { useState } from 'preact/hooks'
import { call } from '../api'
import { number } from '../format'
import type { Place } from '../pages'
import { useList } from '../query'
import { go, href } from '../route'
import { ask } from '../ui/dialog'
import { select, text } from '../ui/fields'
import { Button, Card, Lookup, Notice, Page } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'
import { RoomPage, accessNames } from './room'

/** The API also lists the room in which nodes store the app's reports. It has its own page. */
const reportsRoom = 'dm/16/starling/reports/starling/reports'

export const Rooms = ({ app, rest: [room] }: Place) => (room ? <RoomPage app={app} room={room} /> : <RoomList app={app} />)

function RoomList({ app }: { app: string }) {
  const [incomplete, setIncomplete] = useState(false)
  const rooms = useList(async (pageToken) => {
    const page = await call('RoomService/ListRooms', { pageToken }, app)
    setIncomplete((before) => !!page.incomplete || (before && !!pageToken))
    return [page.rooms?.filter((r) => r.room !== reportsRoom), page.nextPageToken]
  })
  const actions = (
    <>
      <Lookup label="Room ID" button="Open" onSubmit={(room) => go('apps', app, 'rooms', room)} />
      <Button label="Create room" kind="primary" onClick={() => create(app)} />
    </>
  )
  return (
    <Page title="Rooms" about="Open a room to see its members and messages." actions={actions}>
      {incomplete && <Notice>{t('Some rooms are missing, because their nodes are unreachable.')}</Notice>}
      <Card>
        <Table
          list={rooms}
          name={(r) => r.room}
          empty="No rooms yet. The app’s backend or its users create them."
          columns={[
            ['Room', (r) => <a href={href('apps', app, 'rooms', r.room!)}>{r.room}</a>, 'prose'],
            ['Events', (r) => number(r.seq), 'number'],
          ]}
        />
      </Card>
    </Page>
  )
}

const creatable = ['ACCESS_GROUP', 'ACCESS_MEMBERS', 'ACCESS_OPEN', 'ACCESS_CHANNEL', 'ACCESS_LIVE'] as const

function create(app: string) {
  const clientMsgId = crypto.randomUUID() // lets a retry correct a rejected title
  ask({
    title: t('Create room'),
    fields: {
      room: text('Room ID', { required: true }),
      title: text('Title'),
      access: select(
        'Type',
        creatable.map((access) => [access, t(accessNames[access][0])]),
      ),
      actAs: text('Owner', { required: true, hint: 'The ID of a user of the app.' }),
    },
    submit: 'Create',
    run: ({ title, ...values }) => call('RoomService/CreateRoom', { ...values, settings: title ? { title } : {}, clientMsgId }, app),
  })
}
