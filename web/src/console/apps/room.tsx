import { useState } from 'preact/hooks'
import { call, isOperator } from '../api'
import { dateTime, duration, number } from '../format'
import { useList, useQuery } from '../query'
import { go, href } from '../route'
import type { Member, Room } from '../schema'
import { ask, confirm, confirmByName } from '../ui/dialog'
import { lines, select, text } from '../ui/fields'
import { Button, Card, Facts, Loaded, type Names, Page, State, Switch } from '../ui/page'
import { type Action, Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { UserLink } from './links'
import { MessageBody, isMessage, showContext } from './message'
import { ban, deleteMessage } from './moderation'
import { roomName, tagged, taggedUser, userName } from './names'
import { userField } from './userfield'

interface Props {
  app: string
  room: string
}

export const accessNames = {
  ACCESS_OPEN: ['Open to all users', 'plain'],
  ACCESS_MEMBERS: ['Anyone can join', 'plain'],
  ACCESS_GROUP: ['By invitation', 'plain'],
  ACCESS_DIRECT: ['Direct conversation', 'plain'],
  ACCESS_CHANNEL: ['Channel', 'plain'],
  ACCESS_LIVE: ['Live, without members', 'plain'],
} satisfies Names

export const roleNames = {
  ROLE_BANNED: ['Banned', 'bad'],
  ROLE_OUTSIDER: ['Not a member', 'plain'],
  ROLE_INVITED: ['Invited', 'plain'],
  ROLE_MEMBER: ['Member', 'plain'],
  ROLE_MODERATOR: ['Moderator', 'good'],
  ROLE_ADMIN: ['Admin', 'good'],
  ROLE_OWNER: ['Owner', 'good'],
} satisfies Names

const memberRoles = ['ROLE_MEMBER', 'ROLE_MODERATOR', 'ROLE_ADMIN', 'ROLE_OWNER'] as const

export function RoomPage({ app, room }: Props) {
  const details = useQuery(() => call('RoomService/GetRoom', { room }, app))
  const [view, setView] = useState<'members' | 'messages' | 'settings'>('members')
  const name = roomName(app, room)
  const target = tagged(name, room)
  const remove = () =>
    confirmByName(target, t('Delete room {0}?', target), 'Its messages are deleted permanently, and its ID can never be used again.', 'Delete', async () => {
      await call('RoomService/DeleteRoom', { room }, app)
      go('apps', app, 'rooms')
    })
  const actions = details.data && (
    <>
      {isOperator() && <Button label="Move" onClick={() => go('moves', app, room)} />}
      <Button label="Delete" kind="danger" onClick={remove} />
    </>
  )
  return (
    <Page title="Rooms" object={{ name, list: href('apps', app, 'rooms') }} actions={actions}>
      <Loaded query={details}>
        {(data) => (
          <>
            <Card>
              <Facts
                of={[
                  ['Room ID', room],
                  ['Type', <State of={data.access} names={accessNames} />],
                  ['Members', number(data.members)],
                  ['Messages', number(data.messages)],
                ]}
              />
            </Card>
            <Switch
              label="View"
              options={[
                ['members', t('Members')],
                ['messages', t('Messages')],
                ['settings', t('Settings')],
              ]}
              value={view}
              onChange={setView}
            />
            {view === 'members' && <Members app={app} room={room} />}
            {view === 'messages' && <Messages app={app} room={room} />}
            {view === 'settings' && <RoomSettings app={app} room={room} details={data} />}
          </>
        )}
      </Loaded>
    </Page>
  )
}

const isMuted = (m: Member) => Date.parse(m.mutedUntil ?? '') > Date.now()

function Members({ app, room }: Props) {
  const members = useList((pageToken) => call('RoomService/ListMembers', { room, pageToken }, app).then((r) => [r.members, r.nextPageToken]))
  const counts = new Map<string, number>()
  for (const name of members.data?.map((m) => userName(app, m.user)) ?? []) counts.set(name, (counts.get(name) ?? 0) + 1)
  // A namesake may be on a page that is not loaded yet.
  const label = ({ user }: Member) => (members.more || counts.get(userName(app, user)) !== 1 ? taggedUser(app, user) : userName(app, user))
  const add = () =>
    ask({
      title: t('Add a member to {0}', roomName(app, room)),
      fields: { user: userField(app, 'User') },
      submit: 'Add',
      run: ({ user }) => call('RoomService/AddMember', { room, user }, app),
    })
  return (
    <Card title="Members" about="With invited, muted and banned users." actions={<Button label="Add member" onClick={add} />}>
      <Table
        list={members}
        name={(m) => m.user}
        label={label}
        keywords={(m) => [label(m)]}
        empty="This room has no members."
        columns={[
          ['User', (m) => <UserLink app={app} user={m.user} label={label(m)} />, 'prose'],
          [
            'Role',
            (m) => (
              <TwoLines below={isMuted(m) && t('Muted until {0}', dateTime(m.mutedUntil))}>
                <State of={m.role} names={roleNames} />
              </TwoLines>
            ),
          ],
        ]}
        actions={(m) => memberActions(app, room, m)}
      />
    </Card>
  )
}

function memberActions(app: string, room: string, member: Member): (Action | false)[] {
  const { user, role } = member
  const name = taggedUser(app, user)
  const unban = () =>
    ask({ title: t('Lift the ban of {0}?', name), submit: 'Lift ban', run: () => call('RoomService/BanMember', { room, user, undo: true }, app) })
  const unmute = () => ask({ title: t('Unmute {0}?', name), submit: 'Unmute', run: () => call('RoomService/MuteMember', { room, user }, app) })
  const durations = [600, 3600, 86_400, 7 * 86_400].map((s): [number, string] => [s, duration(s)])
  const mute = () =>
    ask({
      title: t('Mute {0}?', name),
      fields: { seconds: select('Duration', durations) },
      submit: 'Mute',
      run: ({ seconds }) => call('RoomService/MuteMember', { room, user, until: new Date(Date.now() + seconds * 1000).toISOString() }, app),
    })
  const roles = memberRoles.map((r): [typeof r, string] => [r, t(roleNames[r][0])])
  const setRole = () =>
    ask({
      title: t('Change the role of {0}', name),
      fields: { role: select('Role', roles, { value: role }) },
      submit: 'Save',
      run: (values) => call('RoomService/SetRole', { room, user, ...values }, app),
    })
  const remove = () =>
    confirm(t('Remove {0} from {1}?', name, roomName(app, room)), 'This is not a ban: the user may join again if the room allows it.', 'Remove', () =>
      call('RoomService/RemoveMember', { room, user }, app),
    )
  if (role === 'ROLE_BANNED') return [['Lift ban', unban, undefined, 'RoomService/BanMember']]
  return [
    memberRoles.some((r) => r === role) && ['Change role', setRole],
    isMuted(member) ? ['Unmute', unmute, undefined, 'RoomService/MuteMember'] : ['Mute', mute, undefined, 'RoomService/MuteMember'],
    role !== 'ROLE_OUTSIDER' && ['Remove', remove, 'danger', 'RoomService/RemoveMember'],
    ['Ban', () => ban(app, room, user), 'danger', 'RoomService/BanMember'],
  ]
}

function Messages({ app, room }: Props) {
  const messages = useList(async (pageToken) => {
    const page = await call('MessageService/ListMessages', { room, pageToken }, app)
    return [page.messages?.filter(isMessage).reverse(), page.olderPageToken]
  })
  return (
    <Card title="Messages" about="Newest first, without replies in threads.">
      <Table
        list={messages}
        name={(m) => `#${m.seq}`}
        keywords={(m) => [m.user, userName(app, m.user), m.content]}
        empty="This room has no messages."
        columns={[
          [
            'User',
            (m) => (
              <TwoLines below={`#${m.seq} · ${dateTime(m.time)}`}>
                <UserLink app={app} user={m.user} />
              </TwoLines>
            ),
          ],
          ['Message', (m) => <MessageBody app={app} of={m} />, 'prose'],
        ]}
        actions={(m) => [
          !!m.replies && ['Show thread', () => showContext(app, m), undefined, 'MessageService/ListMessages'],
          !m.gone && ['Delete', () => deleteMessage(app, m), 'danger', 'MessageService/RecallMessage'],
        ]}
      />
    </Card>
  )
}

function RoomSettings({ app, room, details }: Props & { details: Room }) {
  const edit = (name?: string, value?: string) =>
    ask({
      title: name ? t('Edit {0}', name) : t('Add setting'),
      about: 'Some settings are rules. A retention rule deletes older messages permanently.',
      fields: {
        name: text('Name', { required: true, value: name, disabled: !!name }),
        value: lines('Value', { value, hint: 'An empty value removes the setting.' }),
      },
      submit: 'Save',
      run: (values) => call('RoomService/SetSetting', { room, name: name ?? values.name, value: values.value }, app),
    })
  return (
    <Card title="Settings" actions={<Button label="Add setting" onClick={() => edit()} />}>
      <Table
        list={{ data: Object.entries(details.settings ?? {}) }}
        name={([name]) => name}
        empty="This room has no settings."
        columns={[
          ['Name', ([name]) => name],
          ['Value', ([, value]) => value, 'prose'],
        ]}
        actions={([name, value]) => [['Edit', () => edit(name, value)]]}
      />
    </Card>
  )
}
