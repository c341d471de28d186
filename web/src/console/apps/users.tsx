import { useState } from 'preact/hooks'
import { call, may } from '../api'
import type { Place } from '../pages'
import { useList } from '../query'
import { href } from '../route'
import type { SignInState } from '../schema'
import { Badge, Button, Card, Lookup, Notice, Page } from '../ui/page'
import { type Column, Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { Acceptance, acceptance, invite, signInStates } from './signins'
import { UserPage } from './user'

export const Users = ({ app, rest: [user] }: Place) => (user ? <UserPage app={app} user={user} /> : <UserList app={app} />)

const acceptanceColumn: Column<{ signIn?: SignInState }> = ['Web chat', (u) => <Acceptance state={u.signIn} />]

function UserList({ app }: { app: string }) {
  const [query, setQuery] = useState('')
  const [incomplete, setIncomplete] = useState(false)
  const seesSignIns = may('SignInStateService/GetSignInStates')
  const users = useList(
    async (pageToken) => {
      const page = await call('ProfileService/ListUsers', { query, pageToken }, app)
      setIncomplete((before) => !!page.incomplete || (before && !!pageToken))
      const ids = page.users?.map((u) => u.user!) ?? []
      const [signIns, suspensions] = await Promise.all([
        signInStates(app, seesSignIns ? ids : []),
        call('ModerationService/GetSuspensions', { users: ids }, app).then(
          (r) => r.suspensions ?? [],
          () => undefined,
        ),
      ])
      return [page.users?.map((u) => ({ ...u, signIn: signIns.get(u.user!), suspended: suspensions?.some((s) => s.user === u.user) })), page.nextPageToken]
    },
    [query],
  )
  const actions = (
    <>
      <Lookup label="Name or user ID" button="Find" onSubmit={setQuery} />
      {query && <Button label="All" needs="nothing" onClick={() => setQuery('')} />}
      <Button label="Invite" kind="primary" onClick={() => invite(app)} />
    </>
  )
  return (
    <Page title="Users" about="Open a user to see their rooms, devices and push results." actions={actions}>
      {incomplete && <Notice>{t('Some users are missing, because their nodes are unreachable.')}</Notice>}
      <Card>
        <Table
          key={query}
          list={users}
          name={(u) => u.user}
          label={(u) => u.name ?? u.user}
          keywords={(u) => [u.name, seesSignIns ? t(acceptance(u.signIn)) : '']}
          empty="No users found. Only users with a profile or an inbox are listed."
          columns={[
            [
              'Name',
              (u) => (
                <TwoLines below={u.name && users.data!.some((other) => other !== u && other.name === u.name) && u.user}>
                  <a href={href('apps', app, 'users', u.user!)} dir="auto">
                    {u.name ?? u.user}
                  </a>
                </TwoLines>
              ),
              'prose',
            ],
            ...(seesSignIns ? [acceptanceColumn] : []),
            [
              'State',
              (u) => (
                <Badge tone={u.suspended ? 'bad' : 'plain'}>{t(u.suspended === undefined ? 'Unknown' : u.suspended ? 'Suspended' : 'Not suspended')}</Badge>
              ),
            ],
          ]}
          actions={(u) => [!u.signIn?.devices && !u.suspended && ['Invite', () => invite(app, u.user)]]}
        />
      </Card>
      {query && !users.data?.some((u) => u.user === query) && <a href={href('apps', app, 'users', query)}>{t('Open the user with the ID “{0}”', query)}</a>}
    </Page>
  )
}
