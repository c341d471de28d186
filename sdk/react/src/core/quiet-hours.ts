import type { QuietHours } from '@starling-im/client/push'

/** Whether a time is within the user's quiet hours. */
export function isQuiet({ start, end, time_zone: timeZone }: QuietHours, time: Date): boolean {
  const now = time.toLocaleTimeString('en-GB', { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })
  const [begun, ended] = [now >= start.padStart(5, '0'), now >= end.padStart(5, '0')]
  const spansMidnight = start.padStart(5, '0') > end.padStart(5, '0')
  return spansMidnight ? begun || !ended : begun && !ended
}
