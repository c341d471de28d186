import { useRef, useState } from 'preact/hooks'
import { call } from '../api'
import { dateTime, num, number } from '../format'
import { useList, useQuery } from '../query'
import type { FunctionFailure, FunctionLog } from '../schema'
import { ask } from '../ui/dialog'
import { Badge, Button, Card, Notice } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'

export interface FunctionName {
  app: string
  name: string
}

/** The page keeps this many of the newest log entries. */
const maxLogEntries = 1000

/** One update reads at most this many pages, so that a busy function's log is shown too. */
const maxLogPages = 20

export function Logs({ app, name }: FunctionName) {
  const log = useRef({ cursor: '', count: 0, entries: [] as (FunctionLog & { id: number })[] })
  const [warning, setWarning] = useState<string>()
  const entries = useQuery(
    async () => {
      for (let pages = 0, more = true; more && pages < maxLogPages; pages++) {
        const before = log.current
        const page = await call('FunctionService/ListFunctionLogs', { app, name, cursor: before.cursor })
        const added = (page.entries ?? []).map((entry, i) => ({ ...entry, id: before.count + i })).reverse()
        log.current = {
          cursor: page.cursor ?? before.cursor,
          count: before.count + added.length,
          entries: [...added, ...before.entries].slice(0, maxLogEntries),
        }
        more = !!page.more
        setWarning(page.warning)
      }
      return log.current.entries
    },
    [],
    3000,
  )
  return (
    <Card title="Logs" about="From all reachable nodes, newest first. New entries appear automatically.">
      {warning && <Notice>{warning}</Notice>}
      <Table
        list={entries}
        name={(e) => String(e.id)}
        keywords={(e) => [e.level, e.text, e.room, e.node, e.trigger]}
        empty="No log entries. Nodes keep recent ones in memory."
        columns={[
          ['Time', (e) => <TwoLines below={e.node}>{dateTime(e.time, 'medium')}</TwoLines>],
          ['Level', (e) => <Badge tone={e.level === 'error' ? 'bad' : e.level === 'warn' ? 'warn' : 'plain'}>{e.level}</Badge>],
          ['Trigger', (e) => <TwoLines below={e.room}>{e.trigger}</TwoLines>],
          ['Text', (e) => <code class="verbatim">{e.text}</code>, 'prose'],
        ]}
      />
    </Card>
  )
}

export function Failures(id: FunctionName) {
  const { app, name } = id
  const [warning, setWarning] = useState<string>()
  const failures = useList((pageToken) =>
    call('FunctionService/ListFunctionFailures', { app, name, pageToken }).then((page) => {
      setWarning(page.warning)
      return [page.failures, page.nextPageToken]
    }),
  )
  const actions = !!failures.data?.length && (
    <>
      <Button label="Replay all" onClick={() => replay(id, false)} />
      <Button label="Discard all" kind="danger" onClick={() => replay(id, true)} />
    </>
  )
  return (
    <Card title="Failed events" about="These were set aside, because the function kept failing on them." actions={actions}>
      {warning && <Notice>{warning}</Notice>}
      <Table
        list={failures}
        name={(f) => `${eventOf(f)} ${f.trigger}`}
        keywords={(f) => [f.error]}
        empty="No failed events."
        columns={[
          ['Event', (f) => <TwoLines below={dateTime(f.time)}>{eventOf(f)}</TwoLines>],
          ['Error', (f) => <code class="verbatim">{f.error}</code>, 'prose'],
          ['Version', (f) => f.version, 'number'],
          ['Attempts', (f) => number(f.attempts), 'number'],
        ]}
        // The API takes a seq of 0 for all events of the room.
        actions={(f) => [num(f.seq) > 0 && ['Replay', () => replay(id, false, f)], num(f.seq) > 0 && ['Discard', () => replay(id, true, f), 'danger']]}
      />
    </Card>
  )
}

const eventOf = (f: FunctionFailure) => `${f.room} #${num(f.seq)}`

/** Replays or discards one failed event, or all. */
function replay({ app, name }: FunctionName, discard: boolean, one?: FunctionFailure) {
  const title = one
    ? t(discard ? 'Discard event {0}?' : 'Replay event {0}?', eventOf(one))
    : t(discard ? 'Discard all failed events of {0}?' : 'Replay all failed events of {0}?', name)
  ask({
    title,
    about: discard ? 'The function never processes a discarded event.' : 'The active version runs, with all its effects.',
    submit: discard ? 'Discard' : 'Replay',
    danger: discard,
    async run() {
      const result = await call('FunctionService/ReplayFunctionFailures', { app, name, discard, room: one?.room, eventSeq: one?.seq })
      return (
        <Notice tone={result.failed || result.more ? 'warn' : 'good'}>
          {t('Replayed: {0}. Failed again: {1}. Discarded: {2}.', num(result.replayed), num(result.failed), num(result.discarded))}{' '}
          {result.more && t('More events remain: repeat this to continue.')}
        </Notice>
      )
    },
  })
}
