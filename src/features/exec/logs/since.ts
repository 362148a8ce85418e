import { usageError } from '#base/errors.ts'
import { dateOf, parseTime } from '#base/written-time.ts'
import { onCalendar } from '#etcd/moment.ts'

/**
 * Converts `--since` to forms that all versions of journalctl and `date` read. `10m` is relative to the host's clock,
 * and a time without a zone is in the host's zone.
 */
export function sinceArguments(since: string, nowMs: number): { journalctl: string; date: string } {
  if (since.trim() === '')
    throw usageError(
      '--since: the time is empty',
      "examples: --since 10m, --since '2026-11-21 12:00', --since 2026-11-21T12:00:00Z",
    )
  // Pass on unchanged what is not parsed here: journalctl knows more forms, and reads `M` as months.
  const time = /\d ?M(?![A-Za-z])/.test(since) ? undefined : parseTime(since, nowMs)
  if (time === undefined) return forBoth(since)
  if (time.kind === 'instant') return forBoth(`@${Math.floor(time.timeMs / 1000)}`)
  if (time.kind === 'ago') {
    const seconds = Math.ceil(time.agoMs / 1000)
    return { journalctl: `-${seconds}s`, date: `${seconds} seconds ago` }
  }
  if (time.zone !== undefined) return forBoth(`@${Math.floor(Math.min(...onCalendar(time, nowMs)) / 1000)}`)
  if (time.day === 'today') return forBoth(time.time)
  // For `date`, `yesterday` means 24 hours ago, while journalctl accepts no time after that word.
  if (time.day === 'yesterday' && time.time === '00:00:00') return { journalctl: 'yesterday', date: 'yesterday 00:00' }
  return forBoth(`${dateOf(time, nowMs)} ${time.time}`)
}

function forBoth(word: string): { journalctl: string; date: string } {
  return { journalctl: word, date: word }
}
