import { call } from '../api'
import { dateTime, joined, none, number } from '../format'
import type { Place } from '../pages'
import { useQuery } from '../query'
import { href } from '../route'
import type { ClusterNode, DrainProgress } from '../schema'
import { ask, confirmByName } from '../ui/dialog'
import { checkbox, integer } from '../ui/fields'
import { Button, Card, Facts, Loaded, Notice, Page, State } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { livePause, useWatch } from './watch'

export const Nodes = ({ rest: [node] }: Place) => (node ? <NodePage node={node} /> : <NodeList />)

const NodeState = ({ of }: { of?: ClusterNode }) => (
  <State
    of={of?.state}
    names={{
      alive: ['Alive', 'good'],
      draining: ['Draining', 'warn'],
      leaving: ['Leaving', 'warn'],
      left: ['Left', 'plain'],
      failed: ['Failed', 'bad'],
      offline: ['Offline', 'warn'],
      revoked: ['Revoked', 'plain'],
      unknown: ['Unknown', 'warn'],
    }}
  />
)

function NodeList() {
  const nodes = useQuery(async () => (await call('NodeService/ListNodes', {})).nodes ?? [], [], livePause)
  const [, { data: mesh }] = useWatch()
  const loadOf = (n: ClusterNode) => mesh?.nodes.find((m) => m.node === n.node)?.load
  return (
    <Page title="Nodes" about="Drain a node before you stop or upgrade it. Open a node to remove it.">
      <Card>
        <Table
          list={nodes}
          name={(n) => n.node}
          keywords={(n) => [n.region, n.zone, n.state, n.version, n.address]}
          empty="This node is still starting."
          columns={[
            [
              'Node',
              (n) => (
                <TwoLines below={n.address}>
                  <a href={href('nodes', n.node!)}>{n.node}</a>
                </TwoLines>
              ),
            ],
            ['State', (n) => <NodeState of={n} />],
            ['Region', (n) => <TwoLines below={n.zone && t('Zone {0}', n.zone)}>{n.region}</TwoLines>],
            ['Version', (n) => n.version ?? none],
            ['Sessions', (n) => (loadOf(n) ? number(loadOf(n)!.sessions) : none), 'number'],
            ['Groups led', (n) => mesh?.groups.filter((g) => g.leader === n.node).length ?? none, 'number'],
            ['Round trip', (n) => (n.rttMs ? `${number(n.rttMs)} ms` : none), 'number'],
          ]}
          actions={(n) => [n.state === 'alive' && ['Drain', () => drain(n.node!), 'danger']]}
        />
      </Card>
    </Page>
  )
}

function NodePage({ node }: { node: string }) {
  const details = useQuery(() => call('NodeService/GetNode', { node }), [node], livePause)
  const { data } = details
  const actions = data && !data.revoked && (
    <>
      {data.node?.state === 'alive' && <Button label="Drain" kind="danger" onClick={() => drain(node)} />}
      {data.drain?.decommissioning ? (
        <Button label="Cancel decommissioning" onClick={() => cancelDecommission(node)} />
      ) : (
        data.drain && <Button label="Decommission" kind="danger" onClick={() => decommission(node)} />
      )}
      <Button label="Revoke" kind="danger" onClick={() => revoke(node)} />
    </>
  )
  return (
    <Page title="Nodes" object={{ name: node, list: href('nodes') }} actions={actions}>
      <Loaded query={details}>
        {(d) => (
          <>
            {d.stranded && <Notice tone="bad">{t('These groups have no quorum without this node: {0}', joined(d.stranded))}</Notice>}
            {d.suspectIn && <Notice>{t('Its replicas of these groups may have lost data, and are catching up: {0}', joined(d.suspectIn))}</Notice>}
            {d.drain && (d.drain.stage !== 'serving' || d.drain.decommissioning) && <Progress of={d.drain} />}
            <Card>
              <Facts
                of={[
                  ['State', <NodeState of={d.node} />],
                  ['Region', d.node?.region],
                  ['Zone', d.node?.zone ?? none],
                  ['Address', d.node?.address ?? none],
                  ['Version', d.node?.version ?? none],
                  ['Voter in groups', joined(d.voterIn)],
                  ['Learner in groups', joined(d.learnerIn)],
                  ['Signs certificates', t(d.signer ? 'Yes' : 'No')],
                  ['Certificate expires', dateTime(d.certificateExpires)],
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Progress({ of }: { of: DrainProgress }) {
  const stage = (
    <State
      of={of.stage}
      names={{
        serving: ['Serving', 'good'],
        replicas: ['Moving replicas', 'warn'],
        leads: ['Transferring leadership', 'warn'],
        clients: ['Moving clients', 'warn'],
        links: ['Closing links', 'warn'],
        left: ['Left', 'plain'],
      }}
    />
  )
  return (
    <Facts
      tiles
      of={[
        ['Stage', stage],
        ['Replicas to move', of.replicas?.length ?? 0],
        ['Groups led', number(of.leaderships)],
        ['Sessions', number(of.clients)],
        ['Pending sends', number(of.pendingSends)],
      ]}
    />
  )
}

const drain = (node: string) =>
  ask({
    title: t('Drain node {0}?', node),
    about: 'The node hands over its leaderships and clients, and then stops. This cannot be cancelled. If it serves this page, continue on another node.',
    fields: {
      windowS: integer('Seconds for clients to reconnect', { max: 60, placeholder: t('Automatic') }),
      force: checkbox('Drain even if groups lose their quorum'),
    },
    submit: 'Drain',
    danger: true,
    run: (values) => call('NodeService/DrainNode', { node, ...values }),
  })

const decommission = (node: string) =>
  confirmByName(
    node,
    t('Decommission node {0}?', node),
    'Its replicas move to other nodes. It then drains, and leaves the cluster for good.',
    'Decommission',
    () => call('NodeService/DecommissionNode', { node }),
  )

const cancelDecommission = (node: string) =>
  ask({ title: t('Keep node {0} in the cluster?', node), submit: 'Keep the node', run: () => call('NodeService/CancelDecommission', { node }) })

const revoke = (node: string) =>
  confirmByName(
    node,
    t('Revoke node {0}?', node),
    'All nodes reject its certificate at once, and its replicas are lost. This cannot be undone. Use it for a lost or compromised machine.',
    'Revoke',
    (force) => call('NodeService/RevokeNode', { node, force }),
    'Revoke even if groups lose their quorum or data its last copy',
  )
