import { call, callEach } from '../api'
import { dateTime, none } from '../format'
import { part, useQuery } from '../query'
import type { SignIn, SignInState } from '../schema'
import { ask, confirm } from '../ui/dialog'
import { text } from '../ui/fields'
import { Badge, Card, Secrets } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { type Text, t } from '../words'
import type { User } from './useractions'

export const invite = (app: string, user?: string) =>
  ask({
    title: t('Invite to the web chat'),
    fields: {
      user: text('User ID', { required: true, value: user }),
      displayName: text('Name'),
      home: text('Home', { hint: 'The user’s site, where they stay signed in while it is offline.' }),
      origin: text('Address', { required: true, value: location.origin, hint: 'Where the user’s browser reaches a node.' }),
    },
    submit: 'Invite',
    async run(values) {
      const { url, qrCode, expires } = await call('SignInService/CreateInvitation', values, app)
      return (
        <>
          <Secrets of={[['Invitation', url]]} />
          <p>{t('It signs one device in, until {0}.', dateTime(expires))}</p>
          <p>
            <img src={`data:image/png;base64,${qrCode}`} alt={t('The invitation as a QR code')} width={260} height={260} />
          </p>
        </>
      )
    },
  })

/** The most users in one request for their states. */
const statesBatchSize = 100

/** Returns the states by user, without those that could not be read. */
export async function signInStates(app: string, users: string[]): Promise<Map<string, SignInState>> {
  const found = new Map<string, SignInState>()
  const batches = Array.from({ length: Math.ceil(users.length / statesBatchSize) }, (_, i) => users.slice(i * statesBatchSize, (i + 1) * statesBatchSize))
  await callEach(batches, async (users) => {
    const { states = [] } = await call('SignInStateService/GetSignInStates', { users }, app)
    for (const state of states) if (!state.unavailable) found.set(state.user!, state)
  })
  return found
}

export function acceptance(state?: SignInState): Text {
  if (!state) return 'Unknown'
  if (state.devices) return 'Accepted'
  return state.invitedUntil ? 'Invited' : 'No invitation'
}

/** Whether a user has accepted an invitation. */
export function Acceptance({ state }: { state?: SignInState }) {
  const { devices, lastUsed, invitedUntil } = state ?? {}
  return (
    <TwoLines below={devices ? t('Last used {0}', dateTime(lastUsed)) : invitedUntil && t('Expires {0}', dateTime(invitedUntil))}>
      <Badge tone={devices ? 'good' : invitedUntil ? 'warn' : 'plain'}>{t(acceptance(state))}</Badge>
    </TwoLines>
  )
}

const nameOf = (s: SignIn) => (s.lastUsed ? (s.device ?? s.id!) : t('Unused invitation'))

export function SignIns({ app, user }: User) {
  const list = useQuery(() => call('SignInService/ListSignIns', { user }, app))
  const end = (s: SignIn) =>
    confirm(t('End “{0}”?', nameOf(s)), 'It stops working at once. The user’s other devices stay signed in.', 'End', () =>
      call('SignInService/EndSignIn', { user, id: s.id }, app),
    )
  return (
    <Card title="Signed-in devices">
      <Table
        list={part(list, (r) => r.signIns ?? [])}
        name={(s) => s.id}
        label={nameOf}
        empty="No devices and no open invitations."
        columns={[
          ['Device', nameOf, 'prose'],
          ['Last used', (s) => (s.lastUsed ? dateTime(s.lastUsed) : none)],
          ['Expires', (s) => dateTime(s.expires)],
        ]}
        actions={(s) => [['End', () => end(s), 'danger']]}
      />
    </Card>
  )
}
