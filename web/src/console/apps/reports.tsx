import { useState } from 'preact/hooks'
import { call } from '../api'
import { dateTime } from '../format'
import type { Place } from '../pages'
import { useList } from '../query'
import { href } from '../route'
import type { Report } from '../schema'
import { ask } from '../ui/dialog'
import { text } from '../ui/fields'
import { Badge, Card, Page, Switch } from '../ui/page'
import { type Column, Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { Quote, ban, deleteMessage } from './moderation'

export function Reports({ app }: Place) {
  const [view, setView] = useState<'open' | 'all'>('open')
  const reports = useList(
    (pageToken) => call('MessageService/ListReports', { pageToken, closed: view === 'all' }, app).then((r) => [r.reports, r.nextPageToken]),
    [view],
  )
  const options: [typeof view, string][] = [
    ['open', t('Open reports')],
    ['all', t('All')],
  ]
  return (
    <Page
      title="Reports"
      about="Messages that users have reported, as they were at the time. A report stays open until you close it."
      actions={<Switch label="View" options={options} value={view} onChange={setView} />}
    >
      <Card>
        <Table
          list={reports}
          name={(r) => `#${r.reportId}`}
          keywords={(r) => [r.user, r.reason, r.note, r.message?.room, r.message?.user, r.message?.content]}
          empty={view === 'open' ? 'No open reports.' : 'No user has reported a message.'}
          columns={[
            ['Message', (r) => <Reported app={app} report={r} />, 'prose'],
            ['Reason', (r) => <TwoLines below={r.note}>{r.reason}</TwoLines>, 'prose'],
            ['Reported by', (r) => <TwoLines below={dateTime(r.time)}>{r.user}</TwoLines>],
            ...(view === 'all' ? [outcome] : []),
          ]}
          actions={(r) =>
            r.closedBy
              ? []
              : [
                  ['Close report', () => close(app, r)],
                  r.message && ['Delete message', () => deleteMessage(app, r.message!), 'danger'],
                  !!r.message?.user && ['Ban sender', () => ban(app, r.message!.room, r.message!.user), 'danger'],
                ]
          }
        />
      </Card>
    </Page>
  )
}

const outcome: Column<Report> = [
  'Outcome',
  (r) => (r.closedBy ? <TwoLines below={r.closedBy}>{r.outcome}</TwoLines> : <Badge tone="warn">{t('Not closed')}</Badge>),
  'prose',
]

const Reported = ({ app, report: { message = {} } }: { app: string; report: Report }) => (
  <>
    <a href={href('apps', app, 'rooms', message.room ?? '')}>{message.room}</a>
    <Quote of={message} />
  </>
)

const close = (app: string, { reportId, message }: Report) =>
  ask({
    title: t('Close report {0}', reportId),
    detail: message && <Quote of={message} />,
    fields: { outcome: text('Outcome', { required: true, suggestions: [t('No action needed'), t('Message deleted'), t('Sender banned')] }) },
    submit: 'Close report',
    run: ({ outcome }) => call('MessageService/CloseReport', { reportId, outcome }, app),
  })
