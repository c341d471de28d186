import { call } from '../api'
import { joined, num, number } from '../format'
import type { Place } from '../pages'
import { type Query, part, useQuery } from '../query'
import type { Hook, HookKind } from '../schema'
import { ask, confirm, requireNew } from '../ui/dialog'
import { type Fields, checkbox, integer, lineList, list, select, text, time } from '../ui/fields'
import { Badge, Button, Card, Loaded, Notice, Page, Secrets } from '../ui/page'
import { type Action, Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { onFailure } from './failure'

export function Hooks({ app }: Place) {
  const hooks = useQuery(async () => (await call('HookService/ListHooks', { app })).hooks ?? [], [], 5000)
  const ofKind = (kind: HookKind): Query<Hook[]> => part({ data: hooks.data }, (all) => all.filter((h) => h.kind === kind))
  const add = (kind: HookKind) => () => edit(app, { kind }, hooks.data)
  const common = (h: Hook): Action[] => [
    ['Edit', () => edit(app, h)],
    ['Delete', () => remove(app, h), 'danger'],
  ]
  const endpoint = (h: Hook) => <TwoLines below={h.url}>{h.name}</TwoLines>
  return (
    <Page
      title="Webhooks"
      about="Webhooks deliver room events to the app’s backend, and retry until it accepts them."
      actions={<Button label="Add webhook" kind="primary" onClick={add('HOOK_KIND_WEBHOOK')} />}
    >
      <Loaded query={hooks}>
        {() => (
          <>
            <Card>
              <Table
                list={ofKind('HOOK_KIND_WEBHOOK')}
                name={(h) => h.name}
                empty="No webhooks. Add one to receive the events of all rooms."
                columns={[
                  ['Webhook', endpoint, 'prose'],
                  ['Events', (h) => joined(h.events, t('All'))],
                  ['State', (h) => <Delivery of={h} />, 'prose'],
                ]}
                actions={(h) => [['Test', () => test(app, h)], ['Replay', () => replay(app, h)], ['Rotate secret', () => rotate(app, h)], ...common(h)]}
              />
            </Card>
            <Card title="Pre-send hooks" actions={<Button label="Add pre-send hook" onClick={add('HOOK_KIND_BEFORE_SEND')} />}>
              <Table
                list={ofKind('HOOK_KIND_BEFORE_SEND')}
                name={(h) => h.name}
                empty="A pre-send hook lets the backend reject or rewrite a message before it is stored."
                columns={[
                  ['Name', endpoint, 'prose'],
                  ['Without a response', (h) => <TwoLines below={h.failure}>{onFailure(h)}</TwoLines>],
                ]}
                actions={common}
              />
            </Card>
            <Card title="Filters" actions={<Button label="Add filter" onClick={add('HOOK_KIND_FILTER')} />}>
              <Table
                list={ofKind('HOOK_KIND_FILTER')}
                name={(h) => h.name}
                empty="A filter blocks words and link domains."
                columns={[
                  ['Name', (h) => h.name],
                  ['On a match', (h) => t(h.mask ? 'Mask the match' : 'Reject the message')],
                  ['Words', (h) => number(h.words?.length), 'number'],
                  ['Domains', (h) => number(h.domains?.length), 'number'],
                ]}
                actions={common}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

const Delivery = ({ of: { failure, waitingRooms } }: { of: Hook }) => (
  <TwoLines below={failure}>
    <span class="badges">
      <Badge tone={failure ? 'bad' : 'good'}>{t(failure ? 'Failing' : 'No failures')}</Badge>
      {!!waitingRooms && <Badge tone="warn">{t('Rooms waiting: {0}', waitingRooms)}</Badge>}
    </span>
  </TwoLines>
)

/** The fields of a pre-send hook that say what its failure does. At most one is set. */
const choices = ['closed', 'failOpenAtSites', 'failOpen'] as const

function fieldsOf(h: Hook): Fields {
  const url = text('URL', { required: true, value: h.url, placeholder: 'https://' })
  switch (h.kind) {
    case 'HOOK_KIND_BEFORE_SEND':
      return {
        url,
        withinMs: integer('Timeout in milliseconds', { required: true, value: h.withinMs ?? 5000, max: 5000 }),
        failure: select(
          'Without a response',
          [
            ['unset', t('Reject the message')],
            ['closed', t('Reject the message, also at sites')],
            ['failOpenAtSites', t('Accept the message only at sites')],
            ['failOpen', t('Accept the message')],
          ],
          { value: choices.find((choice) => h[choice]), hint: 'In an app with sites, choose one of the last three.' },
        ),
      }
    case 'HOOK_KIND_FILTER':
      return {
        words: lineList('Words', { value: h.words, hint: 'One on each line.' }),
        domains: lineList('Domains', { value: h.domains, hint: 'One on each line.' }),
        mask: checkbox('Replace matches with * instead of rejecting the message', { value: h.mask }),
      }
  }
  return {
    url,
    events: list('Events', { value: h.events, placeholder: t('All'), hint: 'Such as message, edit, recall or offline. Separate several with commas.' }),
    batch: integer('Events per request', { value: h.batch, max: 100, hint: 'Leave it empty for single events without an array.' }),
  }
}

/** Edits a hook, or creates one if it has no name. */
const edit = (app: string, old: Hook, existing?: Hook[]) =>
  ask({
    title: old.name
      ? t('Edit {0}', old.name)
      : t(old.kind === 'HOOK_KIND_FILTER' ? 'Add filter' : old.kind === 'HOOK_KIND_BEFORE_SEND' ? 'Add pre-send hook' : 'Add webhook'),
    fields: { name: text('Name', { required: true, value: old.name, disabled: !!old.name }), ...fieldsOf(old) },
    submit: 'Save',
    async run(all) {
      const { failure, ...values } = all as typeof all & { failure?: string }
      const choice = Object.fromEntries(choices.filter((field) => field === failure).map((field) => [field, true]))
      const name = old.name ?? values.name
      requireNew(
        name,
        existing?.map((h) => h.name),
      )
      const { secret } = await call('HookService/SetHook', { app, hook: { ...values, ...choice, name, kind: old.kind } })
      return secret && <Secrets of={[['Signing secret', secret]]} />
    },
  })

const remove = (app: string, { name, kind }: Hook) =>
  confirm(
    t('Delete {0}?', name),
    kind === 'HOOK_KIND_WEBHOOK' ? 'Its undelivered events are dropped.' : 'Messages are no longer checked by it.',
    'Delete',
    () => call('HookService/DeleteHook', { app, name }),
  )

const test = (app: string, { name }: Hook) =>
  ask({
    title: t('Test {0}', name),
    about: 'A node sends a signed test event to the webhook.',
    submit: 'Send',
    async run() {
      const { node, tookMs, failure } = await call('HookService/TestHook', { app, name })
      if (failure) throw new Error(t('The test from node {0} failed: {1}', node, failure))
      return <Notice tone="good">{t('The webhook accepted the event from node {0} in {1} ms.', node, num(tookMs))}</Notice>
    },
  })

const replay = (app: string, { name }: Hook) =>
  ask({
    title: t('Replay events to {0}?', name),
    about: 'The webhook receives these events again, and must skip those that it has processed.',
    fields: { fromTime: time('Since', { required: true }), room: text('Room', { placeholder: t('All') }) },
    submit: 'Replay',
    async run(values) {
      let [rooms, pageToken] = [0, '']
      do {
        const page = await call('HookService/ReplayHook', { app, name, pageToken, ...values })
        rooms += num(page.rooms)
        pageToken = page.nextPageToken ?? ''
      } while (pageToken)
      return <Notice tone="good">{t('Rooms queued for replay: {0}', rooms)}</Notice>
    },
  })

const rotate = (app: string, { name }: Hook) =>
  ask({
    title: t('Rotate the secret of {0}?', name),
    about: 'Requests are signed with both secrets until you retire the old one.',
    fields: {
      step: select('Step', [
        ['begin', t('1. Create a new secret')],
        ['end', t('2. Retire the old secret')],
      ]),
    },
    submit: 'Continue',
    async run({ step }) {
      const { secret } = await call('HookService/RotateHookSecret', { app, name, end: step === 'end' })
      return secret && <Secrets of={[['Signing secret', secret]]} />
    },
  })
