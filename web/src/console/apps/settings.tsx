import { call, isOperator, may } from '../api'
import type { Place } from '../pages'
import { refresh, useQuery } from '../query'
import type { AppSettings } from '../schema'
import { ask, notify } from '../ui/dialog'
import { checkbox, integer, select, text } from '../ui/fields'
import { Form } from '../ui/form'
import { Card, Loaded, Page } from '../ui/page'
import { t } from '../words'

export function Settings({ app }: Place) {
  const settings = useQuery(async () => (await call('AppService/GetApp', { app })).settings ?? {})
  return (
    <Page title="Settings" about="The policies that apply to the app’s users.">
      <Card>
        <Loaded query={settings}>
          {(now) => <Form key={JSON.stringify(now)} fields={fieldsOf(now)} submit={may() ? 'Save' : undefined} run={(values) => save(app, now, values)} />}
        </Loaded>
      </Card>
    </Page>
  )
}

function fieldsOf(now: AppSettings) {
  const placeholder = t('Unlimited')
  const devices: [string, string][] = [
    ['any', t('Any number')],
    ['kind', t('One of each kind')],
    ['one', t('One')],
  ]
  const searchers: [string, string][] = [
    ['auto', t('Users, only in a team chat')],
    ['users', t('All users')],
    ['backend', t('Only the backend')],
  ]
  const guestScopes: [string, string][] = [
    ['named', t('Only the rooms that they name')],
    ['all', t('All open and live rooms')],
  ]
  return {
    editS: integer('Seconds to edit a message', { value: now.editS, placeholder }),
    recallS: integer('Seconds to delete a message', { value: now.recallS, placeholder }),
    keepS: integer('Seconds to retain messages', { value: now.keepS, placeholder }),
    keepMessages: integer('Messages to retain per room', { value: now.keepMessages, placeholder }),
    origins: text('Allowed web origins', { value: now.origins, placeholder: t('All'), hint: 'Separate several with commas.' }),
    reservedRooms: text('Reserved rooms', { value: now.reservedRooms, hint: 'Only the backend may create these: room IDs, or prefixes followed by *.' }),
    defaultRooms: text('Default channels', { value: now.defaultRooms, hint: 'Newcomers join these public channels. Separate room IDs with commas.' }),
    userSearch: select('Who can find people by name', searchers, { value: now.userSearch }),
    guestSearch: select('What guests can search', guestScopes, { value: now.guestSearch }),
    devices: select('Devices per user', devices, { value: now.devices }),
    userInvites: checkbox('Let users invite colleagues', { value: now.userInvites, hint: 'Each invitation from the chat page creates a new user.' }),
    guests: checkbox('Allow guests', { value: now.guests, hint: 'Clients without a token can connect.' }),
    streamUnchecked: checkbox('Show streamed text before it is checked', { value: now.streamUnchecked, hint: 'A pre-send hook checks only the final text.' }),
    linkPreviews: checkbox('Show link previews', { value: now.linkPreviews, hint: 'Nodes fetch the pages that messages link to.' }),
    calls: checkbox('Allow voice and video calls', { value: now.calls, hint: 'Nodes relay the calls in direct conversations.' }),
    e2ee: checkbox('Allow end-to-end encrypted rooms', { value: now.e2ee, hint: 'Experimental. Turning it off leaves existing rooms encrypted.' }),
    locality: checkbox('Move conversations to their users', {
      value: now.locality,
      disabled: !isOperator(),
      hint: 'Inboxes and rooms move to the regions where their users connect. Only operators can change this.',
    }),
    chatPage: checkbox('Serve the chat page', {
      value: now.chatPage,
      disabled: !isOperator(),
      hint: 'At /chat/APP/ on every node. Only operators can change this.',
    }),
    sealed: checkbox('Require encryption at rest', {
      value: now.sealed,
      disabled: !isOperator(),
      hint: 'Nodes without the app’s content key reject its messages. Only operators can change this.',
    }),
  }
}

/** Sends only what was changed. A shorter retention deletes messages, so it asks first. */
async function save(app: string, now: AppSettings, values: AppSettings) {
  const old: AppSettings = { ...now, devices: now.devices || 'any', userSearch: now.userSearch || 'auto' }
  const forbidden = isOperator() ? [] : ['locality', 'chatPage', 'sealed']
  const changes = Object.entries(values).filter(
    ([name, value]) => (value || undefined) !== (old[name as keyof AppSettings] || undefined) && !forbidden.includes(name),
  )
  const run = () => call('AppService/UpdateApp', { app, settings: Object.fromEntries(changes) })
  if ((['keepS', 'keepMessages'] as const).some((name) => (values[name] || Infinity) < (old[name] || Infinity))) {
    return ask({
      title: t('Shorten the retention of {0}?', app),
      about: 'Messages beyond the new limit are deleted permanently.',
      submit: 'Save',
      danger: true,
      run,
    })
  }
  if (changes.length) await run()
  notify(t('Saved.'))
  refresh()
}
