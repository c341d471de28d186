import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isQuiet } from '../dist/core/quiet-hours.js'

test('quiet hours are in their own time zone, and may span midnight', () => {
  const times = ['00:30', '06:59', '07:00', '21:59', '22:00']
  const quiet = (start, end) =>
    times.filter((time) => isQuiet({ start, end, time_zone: 'Asia/Shanghai' }, new Date(`2026-03-01T${time}+08:00`)))
  assert.deepEqual(quiet('22:00', '07:00'), ['00:30', '06:59', '22:00'])
  assert.deepEqual(quiet('07:00', '22:00'), ['07:00', '21:59'])
})
