import type { ComponentChildren } from 'preact'
import { type Mesh, linkName } from './mesh'
import { waitsOf } from './waits'
import { compact, estimate, millis, percent, rate, say } from './words'

/** All that the map shows, and more, to be read. */
export function Tables({ mesh, traffic }: { mesh: Mesh; traffic: Map<string, number> }) {
  return (
    <div class="tables">
      <Table name="Nodes" columns={['Node', 'Region', 'State', 'Sessions', 'Groups led', 'Version']}>
        {mesh.nodes.map((n) => (
          <tr key={n.node}>
            <th scope="row">{n.node}</th>
            <td>{n.place ? `${n.place.city} (${n.region})` : n.region}</td>
            <td class={n.load ? 'good' : 'bad'}>{say(n.load || n.state !== 'alive' ? n.state : 'not responding')}</td>
            <td>{n.load ? compact(n.load.sessions) : '–'}</td>
            <td>{mesh.groups.filter((g) => g.leader === n.node).length}</td>
            <td>{n.version || '–'}</td>
          </tr>
        ))}
      </Table>
      <Table name="Links" columns={['From', 'To', 'Path', 'Round trip', 'Traffic']}>
        {mesh.links.map((l) => (
          <tr key={linkName(l)}>
            <th scope="row">{l.from}</th>
            <td>{l.to}</td>
            <td>{l.path}</td>
            <td>{millis(l.rttMs)}</td>
            <td>{rate(traffic.get(linkName(l)) ?? 0)}</td>
          </tr>
        ))}
      </Table>
      <Table name="Groups" note="Room counts include inboxes and system rooms." columns={['Group', 'Home', 'Leader', 'Rooms', 'Replicas']}>
        {mesh.groups.map((g) => (
          <tr key={g.group}>
            <th scope="row">{g.group}</th>
            <td>{g.region || '–'}</td>
            <td class={g.leader ? '' : 'bad'}>{g.leader || say('no leader')}</td>
            <td>{compact(g.rooms)}</td>
            <td>
              {g.replicas.join(', ')}
              {g.missing.length > 0 && <span class="bad">{` ${g.missing.join(', ')}?`}</span>}
            </td>
          </tr>
        ))}
      </Table>
      <Table
        id="waits"
        name="What users wait for"
        note="Estimates for each region’s own rooms: the measured round trips, plus 3 ms for the node and its disk. Readers without early delivery wait as long as the ack."
        columns={['Region', 'To the readers', 'To the ack', 'Sends to its own rooms']}
      >
        {waitsOf(mesh).map((w) => (
          <tr key={w.region}>
            <th scope="row">{w.region}</th>
            <td>{estimate(w.readers)}</td>
            <td>{estimate(w.ack)}</td>
            <td>{percent(w.ownRooms)}</td>
          </tr>
        ))}
      </Table>
      {mesh.cut && <p>{say('Some groups or links are not shown.')}</p>}
    </div>
  )
}

function Table(props: { name: string; id?: string; columns: string[]; note?: string; children: ComponentChildren }) {
  const { name, id = name.toLowerCase(), columns, note, children } = props
  return (
    <section class="card" id={id}>
      <table>
        <caption>{say(name)}</caption>
        <thead>
          <tr>
            {columns.map((c) => (
              <th key={c} scope="col">
                {say(c)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
      {note && <small>{say(note)}</small>}
    </section>
  )
}
