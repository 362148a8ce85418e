import { timeText } from '#etcd/moment.ts'
import type { RestorableSpan } from '#features/journal/api.ts'

/** One line for each span, with times as `--at` takes them. */
export function spansText(spans: readonly RestorableSpan[]): string[] {
  const at = (time: string): string => timeText(Date.parse(time))
  return spans.map(
    ({ clusterId, fromTime, toTime, fromRevision, toRevision }) =>
      `${at(fromTime)} to ${at(toTime)}: revisions ${fromRevision} to ${toRevision}, cluster ID ${clusterId}`,
  )
}
