import { call } from '../api'
import { joined, none, num, number } from '../format'
import type { Place } from '../pages'
import { useList, useQuery } from '../query'
import { href } from '../route'
import type { GroupDetails, GroupPlan } from '../schema'
import { ask } from '../ui/dialog'
import { select } from '../ui/fields'
import { Badge, Card, Facts, Loaded, Notice, Page } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'

export const Groups = ({ rest: [group] }: Place) => (group && /^\d{1,9}$/.test(group) ? <GroupPage group={Number(group)} /> : <GroupList />)

const Leader = ({ of }: { of?: string }) => (of ? <>{of}</> : <Badge tone="bad">{t('No leader')}</Badge>)

export const GroupLink = ({ group = 0 }: { group?: number }) => <a href={href('groups', String(group))}>{t('Group {0}', group)}</a>

function GroupList() {
  const groups = useList((pageToken) => call('GroupService/ListGroups', { pageToken }).then((r) => [r.groups, r.nextPageToken]), [], 5000)
  return (
    <Page title="Groups" about="Each Raft group replicates a set of rooms. Room counts include inboxes and system rooms.">
      <Card>
        <Table
          list={groups}
          name={(g) => t('Group {0}', num(g.group))}
          keywords={(g) => [g.region, ...(g.replicas ?? []).map((r) => r.node), ...(g.missing ?? [])]}
          empty="This node is still starting."
          columns={[
            [
              'Group',
              (g) => (
                <TwoLines below={!g.group && t('Directory')}>
                  <GroupLink group={g.group} />
                </TwoLines>
              ),
            ],
            ['Home region', (g) => g.region ?? none],
            ['Leader', (g) => <Leader of={g.leader} />],
            ['Replicas', (g) => <Replicas of={g} />],
            ['Term', (g) => number(g.term), 'number'],
            ['Rooms', (g) => number(g.rooms), 'number'],
          ]}
          actions={(g) => [!!g.leader && successors(g).length > 0 && ['Move leader', () => moveLeader(g)]]}
        />
      </Card>
    </Page>
  )
}

const Replicas = ({ of }: { of: GroupDetails }) => (
  <span class="badges">
    {of.replicas?.map((r) => (
      <Badge key={r.node}>{r.voter ? r.node : t('{0} (learner)', r.node)}</Badge>
    ))}
    {of.missing?.map((node) => (
      <Badge key={node} tone="bad">
        {t('{0} (no response)', node)}
      </Badge>
    ))}
  </span>
)

const successors = (g: GroupDetails) => (g.replicas ?? []).filter((r) => r.voter && r.node !== g.leader).map((r): [string, string] => [r.node!, r.node!])

const moveLeader = (g: GroupDetails) =>
  ask({
    title: t('Move the leader of group {0}?', num(g.group)),
    about: 'Sends to the group’s rooms pause briefly.',
    fields: { node: select('New leader', successors(g)) },
    submit: 'Move leader',
    run: ({ node }) => call('GroupService/MoveLeader', { group: num(g.group), node }),
  })

function GroupPage({ group }: { group: number }) {
  const plan = useQuery(() => call('GroupService/GetGroupPlan', { group }), [group], 5000)
  return (
    <Page title="Groups" object={{ name: t('Group {0}', group), list: href('groups') }}>
      <Loaded query={plan}>{(data) => <Plan of={data} />}</Loaded>
    </Page>
  )
}

function Plan({ of }: { of: GroupPlan }) {
  return (
    <>
      {of.underReplicated && <Notice>{of.underReplicated}</Notice>}
      {of.failure && <Notice tone="bad">{of.failure}</Notice>}
      {of.paused && <Notice>{t('The automatic movement of replicas is paused.')}</Notice>}
      <Card>
        <Facts
          of={[
            ['Home region', of.region ?? none],
            ['Leader', <Leader of={of.leader} />],
            ['Failure to tolerate', of.policy?.survive ?? none],
            ['Voters', <TwoLines below={t('Wanted: {0}', joined(of.wantVoters))}>{joined(of.voters)}</TwoLines>],
            ['Learners', <TwoLines below={of.wantLearners && t('Wanted: {0}', joined(of.wantLearners))}>{joined(of.learners)}</TwoLines>],
            ['Next step', <TwoLines below={of.why}>{of.next ?? none}</TwoLines>],
            of.losses && ['Effect of failures', of.losses.map((loss) => <p>{loss}</p>)],
          ]}
        />
      </Card>
    </>
  )
}
