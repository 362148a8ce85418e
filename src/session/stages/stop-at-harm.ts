import { runsAsDesired } from '#desired/compare-process.ts'
import type { DesiredState } from '#desired/state.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { WatchedStep } from '../clients/before.ts'
import { watchRestarts, type RunningMember } from '../clients/watch-restarts.ts'
import type { Session } from '../session.ts'
import type { ClusterProvider } from './etcd-provider.ts'

/**
 * Wraps the provider, so that a rolling restart pauses if a restarted member rejects a client. The check begins once
 * the run has announced a disruption with `watchClients`. It runs in `prepare`, which the engine calls before each
 * wave. If the check takes long, the engine reads the hosts again for its quorum check.
 */
export function pausingAtRejectedClients(
  provider: ClusterProvider,
  session: Session,
  isOperation: boolean,
): ClusterProvider {
  let step: WatchedStep | undefined = session.watched.at(-1)
  let check: ReturnType<typeof watchRestarts> | undefined
  const prepare: ClusterProvider['prepare'] = async (observed, preparation) => {
    const desired = await provider.prepare(observed, preparation)
    const latest = session.watched.at(-1)
    if (desired === undefined || latest === undefined || desired.restartTogether) return desired
    const members = runningMembers(desired, observed)
    // Start a new check whenever the run has announced another step.
    if (latest !== step) [step, check] = [latest, watchRestarts(latest, members, { isOperation, on: session.on })]
    await check?.(members)
    return desired
  }
  return { ...provider, prepare }
}

function runningMembers({ members }: DesiredState, observed: ObservedState): RunningMember[] {
  return reachedHosts(observed).flatMap(([name, host]) => {
    const member = members.get(name)
    if (member === undefined || host.process === undefined) return []
    const startedMs = host.clock.latestMs - 1000 * host.process.upS
    return { name, startedMs, isHealthy: isHealthy(host), isOutdated: !runsAsDesired(host.process, member) }
  })
}
