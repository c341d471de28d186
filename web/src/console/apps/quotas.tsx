import { call, isOperator } from '../api'
import { type Numeric, bytes, none, num, number } from '../format'
import type { Place } from '../pages'
import { part, useQuery } from '../query'
import type { Quota, Usage } from '../schema'
import { ask } from '../ui/dialog'
import { integer } from '../ui/fields'
import { Card, Page } from '../ui/page'
import { Table } from '../ui/table'
import { type Text, t } from '../words'

/** used gives the amount that counts against the quota, from today's usage, where the API reports it; null = not known yet. */
type Kind = [title: Text, format: (n: Numeric) => string, used?: (today: Usage) => Numeric | null]

/** The limits of users and guests have defaults instead of being unlimited, so this page leaves them as they are. */
type Name = Exclude<keyof Quota, `user${string}` | `guest${string}`>

const kinds: Record<Name, Kind> = {
  connections: ['Concurrent connections', number],
  sends: ['Sends per second', number],
  egress: ['Bytes per second to clients', bytes],
  stored: ['Stored events', number, (u) => (u.storedUnknown ? null : u.storedEvents)],
  files: ['Bytes of all files', bytes, (u) => (u.filesUnknown ? null : u.fileBytes)],
  fileSize: ['Bytes of one file', bytes],
  tokens: ['Model tokens per day', number, (u) => num(u.inputTokens) + num(u.outputTokens)],
  functionCalls: ['Function calls per day', number, (u) => u.functionCalls],
  functionSteps: ['Function steps per day', number, (u) => u.functionSteps],
  functionMemory: ['Function MiB-seconds per day', number, (u) => num(u.functionMibMs) / 1000],
  callBytes: ['Bytes of calls per day', bytes, (u) => u.callBytes],
}

export function Quotas({ app }: Place) {
  const quota = useQuery(async () => (await call('AppService/GetApp', { app })).quota ?? {})
  const today = useQuery(() => call('AppService/GetUsage', { app, since: new Date().toISOString() })).data
  const rows = part(quota, (limits) =>
    (Object.entries(kinds) as [Name, Kind][]).map(([name, [title, format, used]]) => ({
      name,
      title,
      format,
      limit: num(limits[name]),
      used: today && used && used(today) !== null ? num(used(today)!) : undefined,
    })),
  )
  return (
    <Page title="Quotas" about="Limits for the whole app. Days are in UTC. Only operators can change quotas.">
      <Card>
        <Table
          list={rows}
          name={(q) => t(q.title)}
          columns={[
            ['Quota', (q) => t(q.title)],
            ['Limit', (q) => (q.limit ? q.format(q.limit) : <span class="faint">{t('Unlimited')}</span>), 'number'],
            [
              'In use',
              (q) => (
                <>
                  {q.used !== undefined && q.limit > 0 && <meter value={q.used} max={q.limit} high={0.8 * q.limit} optimum={0} aria-label={t(q.title)} />}
                  {q.used === undefined ? none : q.format(q.used)}
                </>
              ),
              'number',
            ],
          ]}
          actions={isOperator() ? (q) => [['Edit', () => edit(app, q.name, q.limit)]] : undefined}
        />
      </Card>
    </Page>
  )
}

const edit = (app: string, name: Name, value: number) =>
  ask({
    title: t('Edit a quota of {0}', app),
    fields: { limit: integer(kinds[name][0], { value, max: Number.MAX_SAFE_INTEGER, placeholder: t('Unlimited') }) },
    submit: 'Save',
    async run({ limit }) {
      const { quota } = await call('AppService/GetApp', { app }) // UpdateApp replaces the whole quota
      await call('AppService/UpdateApp', { app, quota: { ...quota, [name]: limit } })
    },
  })
