import { Charts } from '../../map/charts'
import { type Mesh, linkName } from '../../map/mesh'
import { waitsOf } from '../../map/waits'
import { estimate, percent } from '../../map/words'
import { WorldMap } from '../../map/worldmap'
import { bytes, number, sum } from '../format'
import { part } from '../query'
import { href } from '../route'
import { Card, Facts, Loaded, Page } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'
import { Healthy, Severity, useFindings } from './findings'
import { regionsOf, useWatch } from './watch'

/** The overview lists this many findings. */
const topFindings = 4

export function Overview() {
  const [watch, mesh] = useWatch()
  return (
    <Page title="Overview" about="The cluster as this node sees it, updated every two seconds.">
      <Loaded query={mesh}>
        {(data) => (
          <>
            <Totals mesh={data} />
            <div class="beside">
              <WorldMap mesh={data} traffic={watch.traffic.value} hops={[]} />
              <TopFindings />
            </div>
            <Waits mesh={data} />
            <Charts history={watch.history.value} regions={regionsOf(data.nodes)} />
            <Card title="Links" about={data.cut ? 'Only the busiest links are shown.' : undefined}>
              <Table
                list={part({ data }, (m) => m.links)}
                name={linkName}
                empty="There are no links. Add nodes with a join token."
                columns={[
                  ['From', (l) => l.from],
                  ['To', (l) => l.to],
                  ['Transport', (l) => l.path],
                  ['Round trip', (l) => `${number(l.rttMs)} ms`, 'number'],
                  ['Traffic', (l) => `${bytes(watch.traffic.value.get(linkName(l)))}/s`, 'number'],
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Totals({ mesh }: { mesh: Mesh }) {
  const nodes = mesh.nodes.filter((n) => n.state !== 'revoked')
  const responding = nodes.filter((n) => n.load).length
  const led = mesh.groups.filter((g) => g.leader).length
  return (
    <Facts
      tiles
      of={[
        ['Nodes responding', `${responding} / ${nodes.length}`, responding < nodes.length ? 'bad' : undefined],
        ['Groups with a leader', `${led} / ${mesh.groups.length}${mesh.cut ? '+' : ''}`, led < mesh.groups.length ? 'bad' : undefined],
        ['Regions', regionsOf(nodes).length],
        ['Sessions', number(sum(nodes.map((n) => n.load?.sessions)))],
      ]}
    />
  )
}

function Waits({ mesh }: { mesh: Mesh }) {
  return (
    <Card
      title="What users wait for"
      about="Estimates for each region’s own rooms: the measured round trips, plus 3 ms for the node and its disk. Readers without early delivery wait as long as the ack."
    >
      <Table
        list={part({ data: mesh }, waitsOf)}
        name={(w) => w.region}
        columns={[
          ['Region', (w) => w.region],
          ['To the readers', (w) => estimate(w.readers), 'number'],
          ['To the ack', (w) => estimate(w.ack), 'number'],
          ['Sends to its own rooms', (w) => percent(w.ownRooms), 'number'],
        ]}
      />
    </Card>
  )
}

function TopFindings() {
  return (
    <Card title="Findings" actions={<a href={href('findings')}>{t('Show all')}</a>}>
      <Loaded query={useFindings()}>
        {({ findings = [] }) =>
          findings.length ? (
            <ul class="items">
              {findings.slice(0, topFindings).map((f, i) => (
                <li key={i}>
                  <Severity of={f} />
                  <p>{f.summary}</p>
                </li>
              ))}
            </ul>
          ) : (
            <Healthy />
          )
        }
      </Loaded>
    </Card>
  )
}
