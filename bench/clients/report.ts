import type { GoEvent } from '../../test/go-client/client.ts'
import { markdownTable } from '../markdown-table.ts'

/** What one client has seen during one kind of work, over all rounds. */
export interface Seen {
  requests: number
  failed: number
  /** Of the requests that were answered. */
  longestMs: number
  cancelledWatches: number
  /** An election ends only with its lease. */
  lostLeases: number
  /** The number of each error. */
  errors: Record<string, number>
}

export interface ClientReport {
  date: string
  program: string
  processor: string
  rounds: number
  rows: { work: string; direct: Seen; proxied: Seen }[]
}

export function seenIn(events: readonly GoEvent[]): Seen {
  const count = (kind: GoEvent['what']): number => events.filter(({ what }) => what === kind).length
  const errors = events.flatMap(({ subject, error }) => (error === undefined ? [] : `${subject}: ${error}`))
  return {
    requests: count('answered') + count('failed'),
    failed: count('failed'),
    longestMs: events.reduce((most, { tookMs = 0 }) => Math.max(most, tookMs), 0),
    cancelledWatches: count('cancelled'),
    lostLeases: count('lease lost'),
    errors: Object.fromEntries([...Map.groupBy(errors, String)].map(([error, all]) => [error, all.length])),
  }
}

export function clientTable({ rows }: ClientReport): string {
  return markdownTable(
    ['work', 'requests', 'failed', 'longest, seconds', 'cancelled watches', 'lost leases'],
    rows.map(({ work, direct, proxied }) => {
      const both = (figure: (seen: Seen) => number | string): string => `${figure(direct)} (${figure(proxied)})`
      return [
        work,
        direct.requests.toLocaleString('en'),
        both(({ failed }) => failed),
        both(({ longestMs }) => (longestMs / 1000).toFixed(2)),
        both(({ cancelledWatches }) => cancelledWatches),
        both(({ lostLeases }) => lostLeases),
      ]
    }),
  )
}
