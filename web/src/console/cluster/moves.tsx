import { signal } from '@preact/signals'
import { call } from '../api'
import { joined, none, num, number } from '../format'
import type { Place } from '../pages'
import { part, useQuery } from '../query'
import { go } from '../route'
import type { RoomMove } from '../schema'
import { ask } from '../ui/dialog'
import { text } from '../ui/fields'
import { Form } from '../ui/form'
import { Badge, Button, Card, Facts, Loaded, Page } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { GroupLink } from './groups'

export function Moves({ rest: [app, room] }: Place) {
  return (
    <Page title="Room moves" about="Move a room to the region of its users. Clients stay connected.">
      <section class="card one-line">
        <Form
          fields={{ app: text('App', { required: true, value: app }), room: text('Room', { required: true, value: room }) }}
          submit="Look up"
          run={async (values) => go('moves', values.app, values.room)}
        />
      </section>
      {app && room && <Placement app={app} room={room} />}
    </Page>
  )
}

const latency = (p50?: number, p95?: number) => (p50 || p95 ? `${number(p50)} / ${number(p95)} ms` : none)

function Placement({ app, room }: { app: string; room: string }) {
  const placement = useQuery(() => call('GroupService/GetRoomPlacement', { app, room }), [app, room])
  const advice = useQuery(() => call('GroupService/GetRoomAdvice', { app, room }), [app, room])
  const { region, moveTo, why } = advice.data ?? {}
  return (
    <Loaded query={placement}>
      {({ group, reason }) => (
        <>
          <Card title="Current location" actions={<Button label="Move" onClick={() => move(app, room, moveTo)} />}>
            <Facts
              of={[
                ['Home region', <TwoLines below={reason}>{group?.region}</TwoLines>],
                ['Group', <GroupLink group={group?.group} />],
                ['Voters', joined(group?.voters)],
                !!why && ['Advice', why],
              ]}
            />
          </Card>
          <Card title="Estimated latency by home region" about="The median and the 95th percentile for the room’s recent users.">
            <Table
              list={part(advice, (a) => a.homes ?? [])}
              name={(h) => h.region}
              empty="No estimates yet: the room has had no recent traffic."
              columns={[
                ['Region', (h) => h.region],
                ['Send latency', (h) => latency(h.sendP50Ms, h.sendP95Ms), 'number'],
                ['Delivery latency', (h) => latency(h.deliveryP50Ms, h.deliveryP95Ms), 'number'],
                [
                  'Note',
                  (h) => (
                    <TwoLines below={h.refused ?? h.first}>
                      {h.region === region && <Badge>{t('Current')}</Badge>}
                      {h.region === moveTo && <Badge tone="good">{t('Recommended')}</Badge>}
                    </TwoLines>
                  ),
                  'prose',
                ],
              ]}
              actions={(h) => [h.region !== region && !h.refused && ['Move here', () => move(app, room, h.region)]]}
            />
          </Card>
        </>
      )}
    </Loaded>
  )
}

function move(app: string, room: string, suggested?: string) {
  const progress = signal<RoomMove | undefined>(undefined)
  const Progress = () => (
    <p role="status">{progress.value && t('Events copied: {0} of {1}', number(progress.value.eventsCopied), number(progress.value.events))}</p>
  )
  ask({
    title: t('Move room {0}?', room),
    about: 'The room’s history is copied first. Senders then wait briefly while the room switches over.',
    detail: <Progress />,
    fields: { region: text('Region', { required: true, value: suggested }) },
    submit: 'Move',
    async run({ region }) {
      progress.value = undefined
      // Each call waits on the node for a few seconds.
      do {
        const last = progress.peek()
        progress.value = await call('GroupService/MoveRoom', { app, room, region, fromGroup: last && num(last.fromGroup) })
      } while (!progress.value.moved)
    },
  })
}
