import { signal } from '@preact/signals'
import { useState } from 'preact/hooks'
import { sessionStore } from '../../storage'
import { call } from '../api'
import { bytes, compact, joined, month, num, number } from '../format'
import type { Place } from '../pages'
import { useQuery } from '../query'
import type { Cost, GetUsageRequest, Usage as UsageInfo } from '../schema'
import { readText } from '../textfile'
import { ask } from '../ui/dialog'
import { files } from '../ui/fields'
import { Button, Card, Empty, Facts, Loaded, Notice, Page, Switch } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'

/** The node's limit for a price file. */
const maxPriceBytes = 64 << 10

/** The text of the price file. The cluster stores no prices, so this tab remembers them. */
const prices = signal(sessionStore.getItem('prices') ?? '')

function setPrices(text: string) {
  sessionStore.setItem('prices', (prices.value = text))
}

/** The first and last UTC day of this month or an earlier one. This month ends today. */
function period(monthsAgo: number) {
  const now = new Date()
  const day = (months: number, date: number) => new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + months, date)).toISOString()
  return { since: day(-monthsAgo, 1), until: monthsAgo ? day(1 - monthsAgo, 0) : undefined }
}

export function Usage({ app }: Place) {
  const [monthsAgo, setMonthsAgo] = useState('0')
  const request = { app, ...period(Number(monthsAgo)) }
  const usage = useQuery(() => call('AppService/GetUsage', request), [request], 30_000)
  const months = [2, 1, 0].map((n): [string, string] => [String(n), month(period(n).since)])
  return (
    <Page
      title="Usage and cost"
      about="Totals over all nodes, in UTC days. They can lag by a minute. Read marks, reactions and edits are other events, not messages."
      actions={<Switch label="Month" options={months} value={monthsAgo} onChange={setMonthsAgo} />}
    >
      <Loaded query={usage}>{(data) => <Totals of={data} />}</Loaded>
      <Costs request={request} />
    </Page>
  )
}

function Totals({ of }: { of: UsageInfo }) {
  const size = (text: string, isUnknown?: boolean) => (isUnknown ? t('Not known yet') : text)
  return (
    <>
      {!!of.unreachableNodes && <Notice>{t('Some nodes did not answer, so stored sizes and their cost may be too low.')}</Notice>}
      <Facts
        tiles
        of={[
          ['Messages', number(of.messages)],
          ['Deliveries', number(of.deliveries)],
          ['Peak connections', number(of.peakConnections)],
          ['Sent to clients', bytes(of.bytesOut)],
        ]}
      />
      <div class="columns">
        <Card title="Activity">
          <Facts
            of={[
              ['Other events', number(of.otherEvents)],
              ['Connection hours', number(num(of.connectionS) / 3600)],
              ['API calls', number(of.apiCalls)],
              ['Hook calls', number(of.hookCalls)],
            ]}
          />
        </Card>
        <Card title="Stored now">
          <Facts
            of={[
              ['Events', size(number(of.storedEvents), of.storedUnknown)],
              ['Size of events', size(bytes(of.storedBytes), of.storedUnknown)],
              ['Files', size(bytes(of.fileBytes), of.filesUnknown)],
            ]}
          />
        </Card>
        <Card title="Functions">
          <Facts
            of={[
              ['Calls', number(of.functionCalls)],
              ['Steps', compact(of.functionSteps)],
              ['MiB-seconds', number(num(of.functionMibMs) / 1000)],
            ]}
          />
        </Card>
        <Card title="Models">
          <Facts
            of={[
              ['Input tokens', number(of.inputTokens)],
              ['Output tokens', number(of.outputTokens)],
            ]}
          />
        </Card>
      </div>
    </>
  )
}

function Costs({ request }: { request: GetUsageRequest }) {
  const text = prices.value
  const costOf = async (prices: string) => (await call('CostService/ListCosts', { ...request, prices })).costs?.[0] ?? {}
  const cost = useQuery(async (): Promise<Cost> => (text ? costOf(text) : {}), [request, text], 30_000)
  const load = () =>
    ask({
      title: t('Load a price file'),
      about: 'The same file as for edge-node apps usage --prices. The cluster does not store it.',
      detail: <pre>{'currency: USD\nmessages: 1.00 per million\negress: 0.09 per GB'}</pre>,
      fields: { chosen: files('Price file', { accept: '.yaml,.yml,.txt' }) },
      submit: 'Load prices',
      async run({ chosen }) {
        const loaded = await readText(chosen[0]!, maxPriceBytes)
        await costOf(loaded) // reports a mistake in the file
        setPrices(loaded)
      },
    })
  const actions = (
    <>
      {text && <Button label="Forget prices" needs="nothing" onClick={() => setPrices('')} />}
      <Button label="Load a price file" needs="nothing" onClick={load} />
    </>
  )
  return (
    <Card title="Cost" actions={actions}>
      {text ? <Loaded query={cost}>{(data) => <Bill of={data} />}</Loaded> : <Empty>{t('Load a price file to see what this usage costs.')}</Empty>}
    </Card>
  )
}

/** Amounts are exact decimal strings, and are shown as they are. */
function Bill({ of }: { of: Cost }) {
  return (
    <>
      {of.unpriced && <Notice>{t('Used, but without a price: {0}', joined(of.unpriced))}</Notice>}
      <Table
        list={{ data: of.lines ?? [] }}
        name={(line) => line.item}
        empty="The app has no usage in this month."
        columns={[
          ['Item', (line) => line.item],
          ['Quantity', (line) => line.quantity ?? t('Not known yet'), 'number'],
          ['Price', (line) => `${line.price} / ${line.unit}`, 'number'],
          ['Amount', (line) => line.amount ?? t('Not known yet'), 'number'],
        ]}
      />
      {of.lines && (
        <p class="total">
          {t('Total')} <b>{of.total ? `${of.total} ${of.currency ?? ''}` : t('Not known yet')}</b>
        </p>
      )}
    </>
  )
}
