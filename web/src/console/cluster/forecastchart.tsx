import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'
import { theme } from '../../theme'
import { clock, dateTime, num } from '../format'
import type { ForecastSeries } from '../schema'
import { t } from '../words'

const height = 260
const blue = '61 123 245'

/** Samples are five minutes apart. A longer pause, in seconds, is drawn as a gap. */
const longestStep = 450

type Row = [time: number, observed: number | null, forecast: number | null, q10: number | null, q90: number | null, q99: number | null]

function rowsOf({ history = [], curve = [] }: ForecastSeries): Row[] {
  const seconds = (time?: string) => Date.parse(time!) / 1000
  const rows: Row[] = []
  for (const sample of history) {
    const last = rows.at(-1)
    if (last && seconds(sample.time) - last[0] > longestStep) rows.push([last[0] + 1, null, null, null, null, null])
    rows.push([seconds(sample.time), num(sample.value), null, null, null, null])
  }
  const now = rows.at(-1)?.[0] ?? 0
  const future = curve.map((p): Row => [seconds(p.time), null, num(p.value), num(p.q10), num(p.q90), num(p.q99)])
  return [...rows, ...future.filter(([time]) => time > now)]
}

/** The recent values of a series, and its forecast with quantile bands. The legend reads out the values under the pointer. */
export function ForecastChart({ series, format }: { series: ForecastSeries; format(value: number): string }) {
  const box = useRef<HTMLDivElement>(null)
  const [pointed, setPointed] = useState<Row>()
  useLayoutEffect(() => {
    const element = box.current!
    const rows = rowsOf(series)
    const axis = {
      stroke: () => getComputedStyle(element).color,
      grid: { stroke: 'rgb(128 128 128 / 16%)', width: 1 },
      ticks: { show: false },
      font: '12px system-ui',
    }
    const edge = { stroke: 'transparent', points: { show: false } }
    const plot = new uPlot(
      {
        width: element.clientWidth,
        height,
        legend: { show: false },
        cursor: { y: false, points: { show: false }, drag: { x: false } },
        scales: { y: { range: (_, __, max) => [0, Math.max(1, max * 1.05)] } },
        axes: [
          { ...axis, size: 28, space: 80, values: (_, times) => times.map((time) => clock(time * 1000)) },
          { ...axis, size: 64, values: (_, values) => values.map(format) },
        ],
        series: [{}, { stroke: axis.stroke, width: 1.5 }, { stroke: `rgb(${blue})`, width: 2, dash: [6, 4], points: { show: false } }, edge, edge, edge],
        bands: [
          { series: [4, 3], fill: `rgb(${blue} / 28%)` },
          { series: [5, 4], fill: `rgb(${blue} / 11%)` },
        ],
        hooks: { setCursor: [({ cursor }) => setPointed(rows[cursor.idx ?? -1])] },
      },
      rows[0]!.map((_, column) => rows.map((row) => row[column])) as uPlot.AlignedData,
      element,
    )
    const resize = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height }))
    resize.observe(element)
    return () => {
      resize.disconnect()
      plot.destroy()
    }
  }, [series, theme.value])
  const [time, ...values] = pointed ?? []
  const [observed, forecast, q10, q90, q99] = values.map((value) => (value === null ? '' : format(value)))
  const peak = series.curve?.reduce((a, b) => (num(b.value) > num(a.value) ? b : a))
  return (
    <figure class="forecast">
      <div ref={box} aria-hidden="true" />
      <ul aria-hidden="true">
        <li class="observed">
          {t('Observed')} <b>{observed}</b>
        </li>
        <li class="expected">
          {t('Forecast')} <b>{forecast}</b>
        </li>
        <li class="likely">
          {t('10 to 90 % quantile')} <b>{q10 && `${q10} – ${q90}`}</b>
        </li>
        <li class="possible">
          {t('Up to the 99 % quantile')} <b>{q99}</b>
        </li>
        <li>{time && dateTime(time * 1000)}</li>
      </ul>
      <figcaption>
        {peak
          ? t('Expected peak: {0} at {1}, and below {2} with 99 % probability.', format(num(peak.value)), dateTime(peak.time), format(num(peak.q99)))
          : t('There are too few recent samples for a forecast.')}
      </figcaption>
    </figure>
  )
}
