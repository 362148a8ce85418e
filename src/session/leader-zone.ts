import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { apply } from '#engine/apply.ts'
import { AnotherRun, releasingLocksAfter, takeLocks } from '#engine/locks.ts'
import type { RunContext } from '#engine/run-context.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { observeHosts } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { unfinishedOperation } from '#preflight/unfinished.ts'
import { moveLeader, strayLeader } from '#steps/move-leader.ts'

/**
 * Moves the leader back to `leaderZone`, with one attempt. `last` is the command's last reading of the hosts, if it is
 * still current. The cluster works with any leader, so a failure is only a warning.
 */
export async function returnLeader(
  run: RunContext & { cluster: Cluster },
  last: ObservedState | undefined,
): Promise<void> {
  const { cluster, emit, signal } = run
  if (last !== undefined && strayLeader(cluster, last) === undefined) return
  const warn = (why: string): void =>
    emit({
      type: 'warning',
      message: `the leader is not in zone ${cluster.leaderZone}: ${why}`,
      next: [`check the members with ${suggest`status`}, then try again: ${suggest`maintain`}`],
    })
  try {
    const locks = await takeLocks(run.connections, run.fence, { ...run, probes: () => [] })
    const locked = { ...run, signal: AbortSignal.any([signal, locks.lost]), probes: () => [] }
    await releasingLocksAfter(locks, async () => {
      const observed = await observeHosts({ ...locked, testsLinks: true })
      // An unfinished upgrade, for example, keeps the leader on the old release on purpose.
      if (strayLeader(cluster, observed) === undefined || unfinishedOperation(observed, undefined) !== undefined) return
      const change = moveLeader(cluster, observed)
      if (change === undefined) return warn('a link between the members is down')
      run.changed.add(change.host)
      const [failure] = (await apply(locked, [change], 1)).failures
      if (failure !== undefined) throw failure
      if (strayLeader(cluster, await observeAfterElection(locked)) !== undefined) warn('etcd has not moved it')
    })
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    // Another run is at work, which may move the leader itself.
    if (!(error instanceof AnotherRun)) warn(error.message)
  }
}
