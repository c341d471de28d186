import { useState } from 'preact/hooks'
import { call } from '../api'
import { bytes, clock, compact, duration, none, num, number, percent } from '../format'
import type { Place } from '../pages'
import { useQuery } from '../query'
import { go } from '../route'
import type { Forecast, ScalingAdvice } from '../schema'
import { Card, Empty, Facts, Loaded, Notice, Page, State, Switch } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { ForecastChart } from './forecastchart'

const kinds = {
  sessions: { title: 'Sessions', format: compact },
  messages: { title: 'Messages per second', format: compact },
  disk_bytes: { title: 'Disk use', format: bytes },
} as const

type Kind = keyof typeof kinds

export function Forecasts({ rest: [region] }: Place) {
  const forecast = useQuery(() => call('ForecastService/GetForecast', { region }), [region], 60_000)
  const { regions = [], region: shown = '' } = forecast.data ?? {}
  const actions = regions.length > 1 && <Switch label="Region" options={regions.map((r) => [r, r])} value={shown} onChange={(r) => go('forecasts', r)} />
  return (
    <Page title="Forecasts" about="A region’s load over the last 24 hours and the next 24 hours." actions={actions}>
      <Loaded query={forecast}>
        {(data) => (
          <>
            <Facts
              tiles
              of={[
                ['Region', data.region],
                ['Present nodes', number(data.scaling?.presentNodes)],
                ['Wanted nodes', number(data.scaling?.wantedNodes)],
                ['Days of history', number(data.historyDays)],
              ]}
            />
            <Series of={data} />
            {data.scaling && <Scaling of={data.scaling} />}
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Series({ of }: { of: Forecast }) {
  const [kind, setKind] = useState<Kind>('sessions')
  const { format } = kinds[kind]
  const series = of.series?.find((s) => s.name === kind)
  const options = Object.entries(kinds).map(([name, { title }]): [Kind, string] => [name as Kind, t(title)])
  return (
    <>
      {of.anomalies?.map((a) => {
        const known = kinds[a.series as Kind]
        const [value, low, high] = [a.value, a.low, a.high].map(known?.format ?? compact)
        return (
          <Notice key={a.series}>
            {t('{0} at {1}: {2}, outside the usual range of {3} to {4}.', known ? t(known.title) : a.series, clock(a.time), value, low, high)}
          </Notice>
        )
      })}
      <Card title="Load" actions={<Switch label="Series" options={options} value={kind} onChange={setKind} />}>
        {series?.history ? (
          <ForecastChart series={series} format={format} />
        ) : (
          <Empty>{t('No samples yet. The cluster records one every five minutes.')}</Empty>
        )}
      </Card>
      <Card title="Accuracy" about="The mean absolute error of recent forecasts, beside that of two naive rules. Lower is better.">
        <Table
          list={{ data: series?.accuracy ?? [] }}
          name={(a) => String(a.horizonSeconds)}
          empty="No forecast has been compared with its outcome yet."
          columns={[
            ['Horizon', (a) => duration(a.horizonSeconds)],
            ['Forecast', (a) => format(a.mae), 'number'],
            ['Last value', (a) => format(a.lastValueMae), 'number'],
            ['Last week', (a) => (a.lastWeekMae ? format(a.lastWeekMae) : none), 'number'],
            ['Below the 90 % quantile', (a) => percent(a.underQ90), 'number'],
            ['Samples', (a) => number(a.samples), 'number'],
          ]}
        />
      </Card>
    </>
  )
}

function Scaling({ of }: { of: ScalingAdvice }) {
  const { savings } = of
  return (
    <Card title="Scaling" about="Autoscalers follow the wanted nodes. The forecast counts only once it is active.">
      <Facts
        of={[
          [
            'Mode',
            <TwoLines below={of.reason}>
              <State of={of.mode} names={{ advising: ['Advising', 'plain'], active: ['Active', 'good'] }} />
            </TwoLines>,
          ],
          [
            'Nodes needed now',
            <TwoLines below={t('Sessions: {0}. Per node: {1}.', number(of.sessions), number(of.sessionsPerNode))}>{number(of.neededNodes)}</TwoLines>,
          ],
          ['Nodes advised', <TwoLines below={t('Lead time: {0}', duration(of.leadSeconds))}>{number(of.advisedNodes)}</TwoLines>],
          savings && [
            'Node-hours saved',
            <TwoLines below={t('Period: {0}. Short of nodes {1} of the time.', duration(num(savings.hours) * 3600), percent(savings.shortRatio))}>
              {t('{0} against a reactive scaler, {1} against a fixed size for the peak', number(savings.savedVsReactive), number(savings.savedVsPeak))}
            </TwoLines>,
          ],
        ]}
      />
    </Card>
  )
}
