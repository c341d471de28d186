import { useState } from 'preact/hooks'
import { call, callEach } from '../api'
import { number } from '../format'
import type { Place } from '../pages'
import { useList } from '../query'
import { href } from '../route'
import type { Room } from '../schema'
import { ask } from '../ui/dialog'
import { select, text } from '../ui/fields'
import { Button, Card, Lookup, Notice, Page } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'
import { RoomLink } from './links'
import { roomName } from './names'
import { RoomPage, accessNames } from './room'
import { userField } from './userfield'

/** The API also lists the room in which nodes store the app's reports. It has its own page. */
const reportsRoom = 'dm/16/starling/reports/starling/reports'

export const Rooms = ({ app, rest: [room] }: Place) => (room ? <RoomPage app={app} room={room} /> : <RoomList app={app} />)

/** The list loads this many rooms at a time, and waits this many milliseconds for their titles. */
const roomsPerStep = 100
const titleTimeout = 10_000

type Row = Room & { title?: string }

/** Reads the titles, which ListRooms lacks. A title is undefined if its room did not answer in time. */
async function withTitles(app: string, rooms: Room[]): Promise<Row[]> {
  const titles = new Map<string | undefined, string>()
  const deadline = AbortSignal.timeout(titleTimeout)
  const reads = callEach(rooms, async ({ room }) => {
    if (!deadline.aborted) titles.set(room, (await call('RoomService/GetRoom', { room }, app)).settings?.title ?? '')
  })
  await Promise.race([reads, new Promise((late) => deadline.addEventListener('abort', late))])
  return rooms.map((r) => ({ ...r, title: titles.get(r.room) }))
}

const { compare } = new Intl.Collator(undefined, { numeric: true })

function RoomList({ app }: { app: string }) {
  const nameOf = (r: Row) => roomName(app, r.room, r.title ?? '')
  const [query, setQuery] = useState('')
  const [incomplete, setIncomplete] = useState(false)
  const rooms = useList(
    async (pageToken) => {
      const page = await call('RoomService/ListRooms', { query, pageToken }, app)
      setIncomplete((before) => !!page.incomplete || (before && !!pageToken))
      const all = page.rooms?.filter((r) => r.room !== reportsRoom) ?? []
      const next = all.length > roomsPerStep ? all[roomsPerStep - 1]!.room : page.nextPageToken // a token is the last room's ID
      return [await withTitles(app, all.slice(0, roomsPerStep)), next]
    },
    [query],
  )
  const actions = (
    <>
      <Lookup label="Title or room ID" button="Find" onSubmit={setQuery} />
      {query && <Button label="All" needs="nothing" onClick={() => setQuery('')} />}
      <Button label="Create room" kind="primary" onClick={() => create(app)} />
    </>
  )
  return (
    <Page title="Rooms" about="Open a room to see its members and messages." actions={actions}>
      {incomplete && <Notice>{t('Some rooms are missing, because their nodes are unreachable.')}</Notice>}
      {rooms.data?.some((r) => r.title === undefined) && <Notice>{t('Some titles could not be loaded. Those rooms are listed by ID.')}</Notice>}
      <Card>
        <Table
          key={query}
          list={{ ...rooms, data: rooms.data && [...rooms.data].sort((a, b) => compare(nameOf(a), nameOf(b))) }}
          keywords={(r) => [nameOf(r)]}
          name={(r) => r.room}
          empty={query ? 'No room has such a title.' : 'No rooms yet. The app’s backend or its users create them.'}
          columns={[
            ['Room', (r) => <RoomLink app={app} room={r.room} title={r.title ?? ''} />, 'prose'],
            ['Events', (r) => number(r.seq), 'number'],
          ]}
        />
      </Card>
      {query && <a href={href('apps', app, 'rooms', query)}>{t('Open the room with the ID “{0}”', query)}</a>}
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
      actAs: userField(app, 'Owner'),
    },
    submit: 'Create',
    run: ({ title, ...values }) => call('RoomService/CreateRoom', { ...values, settings: title ? { title } : {}, clientMsgId }, app),
  })
}
