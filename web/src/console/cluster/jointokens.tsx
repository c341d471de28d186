import { call } from '../api'
import { dateTime, duration, none } from '../format'
import { useQuery } from '../query'
import type { JoinToken } from '../schema'
import { ask, confirm } from '../ui/dialog'
import { checkbox, select, text } from '../ui/fields'
import { Badge, Button, Card, Page, Secrets } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { useRegions } from './watch'

export function JoinTokens() {
  const tokens = useQuery(async () => (await call('MeshService/ListJoinTokens', {})).tokens ?? [])
  const regions = useRegions()
  return (
    <Page
      title="Join tokens"
      about="A join token lets a new node join one region."
      actions={<Button label="Create token" kind="primary" onClick={() => create(regions)} />}
    >
      <Card>
        <Table
          list={tokens}
          name={(token) => token.id}
          keywords={(token) => [token.region, token.node]}
          empty="No join tokens. Create one to add a node."
          columns={[
            ['ID', (token) => <code>{token.id}</code>],
            ['Region', (token) => <TwoLines below={token.signer && t('Signs certificates')}>{token.region}</TwoLines>],
            ['State', (token) => <TokenState of={token} />],
            ['Last used by', (token) => token.node ?? none],
            ['Expires', (token) => dateTime(token.expires)],
          ]}
          actions={({ id }) => [['Revoke', () => revoke(id), 'danger']]}
        />
      </Card>
    </Page>
  )
}

function TokenState({ of }: { of: JoinToken }) {
  if (of.node && !of.many) return <Badge>{t('Used')}</Badge>
  if (Date.parse(of.expires!) < Date.now()) return <Badge>{t('Expired')}</Badge>
  return <Badge tone="good">{t(of.many ? 'Reusable' : 'Unused')}</Badge>
}

const create = (regions: string[]) =>
  ask({
    title: t('Create token'),
    fields: {
      region: text('Region', { required: true, suggestions: regions, value: regions.length === 1 ? regions[0] : '' }),
      lifeS: select(
        'Valid for',
        [3600, 86_400, 7 * 86_400].map((s) => [s, duration(s)]),
      ),
      many: checkbox('Allow any number of nodes to join'),
      signer: checkbox('Allow the node to sign certificates for its region'),
    },
    submit: 'Create',
    async run(values) {
      const { token } = await call('MeshService/CreateJoinToken', values)
      return (
        <>
          <Secrets of={[['Join token', token]]} />
          <p>{t('Save it in a file on the new machine, and run:')}</p>
          <code>edge-node run --data FOLDER --token-file FILE --join HOST:PORT</code>
        </>
      )
    },
  })

const revoke = (id?: string) =>
  confirm(t('Revoke join token {0}?', id), 'No further node can join with it. Nodes that have joined stay in the cluster.', 'Revoke', () =>
    call('MeshService/DeleteJoinToken', { id }),
  )
