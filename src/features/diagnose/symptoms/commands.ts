import type { Recording } from '../recording.ts'
import type { TimeSpan } from '../spans.ts'

/** The time in which a command of etcd-deploy has changed the cluster. */
export interface Run extends TimeSpan {
  command: string
  allowsDowntime: boolean
}

/** The clocks of other controllers may differ a little. */
const slackMs = 2000
/** The assumed duration of a command whose history entry has no end time. */
const assumedMs = 600_000

/** The user has confirmed these commands, and each of them stops the whole cluster. */
const stopsCluster = /^(?:stop|down|snapshot restore|recover)\b/

export function runsIn({ history }: Recording): Run[] {
  return history.map(({ atMs, endedMs, command, allowsDowntime = false }, index) => ({
    fromMs: atMs - slackMs,
    toMs: (endedMs ?? Math.min(atMs + assumedMs, history[index + 1]?.atMs ?? Infinity)) + slackMs,
    command,
    allowsDowntime: allowsDowntime || stopsCluster.test(command),
  }))
}

export function runsAt(runs: readonly Run[], atMs: number): Run[] {
  return runs.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs)
}

/** Whether the last command that had ended before this time has left members stopped. */
export function wasLeftStopped(runs: readonly Run[], atMs: number): boolean {
  // Both ends of a run include `slackMs`. Subtract it twice, to accept a command that ended just after `atMs`.
  const last = runs.findLast(({ fromMs, toMs }) => fromMs < atMs && toMs - 2 * slackMs < atMs)
  return /^(?:stop|down)\b/.test(last?.command ?? '')
}
