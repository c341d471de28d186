import { useTraces } from '../../map/polling'
import { Ways } from '../../map/ways'
import { WorldMap } from '../../map/worldmap'
import { call } from '../api'
import { num } from '../format'
import { ask } from '../ui/dialog'
import { text } from '../ui/fields'
import { Button, Loaded, Page } from '../ui/page'
import { t } from '../words'
import { livePause, regionsOf, useWatch } from './watch'

const newTraceID = () => [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('')

export function Traces() {
  const [watch, mesh] = useWatch()
  const traces = useTraces(watch.api, livePause)
  const send = () =>
    ask({
      title: t('Send a traced message'),
      about: 'This is a real message: the room’s members, webhooks and bots receive it.',
      fields: {
        app: text('App', { required: true }),
        room: text('Room', { required: true }),
        content: text('Message', { required: true, value: t('Test message from the console') }),
      },
      submit: 'Send',
      async run({ app, room, content }) {
        const trace = newTraceID()
        const { seq } = await call('MessageService/SendMessage', { room, content, trace, silent: true }, app)
        await traces.find({ room, seq: num(seq) }, trace)
      },
    })
  return (
    <Page
      title="Traces"
      about="The path of a message through the cluster. Nodes keep their most recent traces."
      actions={<Button label="Send a traced message" kind="primary" onClick={send} />}
    >
      <Loaded query={mesh}>
        {(data) => (
          <div class="beside traces">
            <Ways {...traces} regions={regionsOf(data.nodes)} withApps />
            <WorldMap mesh={data} traffic={watch.traffic.value} hops={traces.hops} />
          </div>
        )}
      </Loaded>
    </Page>
  )
}
