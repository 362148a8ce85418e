import type { DesiredState, EtcdStage } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { appliedCluster } from '../applied.ts'
import { confirmDisruption } from '../clients/before.ts'
import { disruptionBySettings } from '../clients/cut-by-settings.ts'
import type { Disruption } from '../clients/disruption.ts'
import type { Session } from '../session.ts'
import type { ClusterProvider } from './etcd-provider.ts'

/**
 * Wraps the provider, which computes the desired state for the engine. Before the first change, it lists the etcd
 * clients that new settings can lock out, and asks the user. The clients are read only if there are such settings.
 */
export function askingBeforeDisruption(
  provider: ClusterProvider,
  stages: readonly EtcdStage[],
  session: Session,
): ClusterProvider {
  // Only a step that writes settings of etcd can lock clients out.
  let mustStillAsk = stages.some(({ steps }) => steps.some(({ inputs }) => inputs?.settings !== undefined))
  const prepare: ClusterProvider['prepare'] = async (observed, preparation) => {
    const desired = await provider.prepare(observed, preparation)
    if (desired === undefined || preparation.purpose !== 'apply' || !mustStillAsk) return desired
    mustStillAsk = false
    const disruption = await findDisruption(desired, observed, session)
    if (disruption !== undefined) await confirmDisruption(session, disruption)
    return desired
  }
  return { ...provider, prepare }
}

async function findDisruption(
  { cluster, members }: DesiredState,
  observed: ObservedState,
  { on: selectedNodes, state }: Session,
): Promise<Disruption | undefined> {
  const restarts = reachedHosts(observed).flatMap(([member, { process }]) => {
    const desired = members.get(member)?.environment
    if (process === undefined || desired === undefined || selectedNodes?.has(member) === false) return []
    return { member, running: process.environment, desired }
  })
  if (restarts.length === 0) return undefined
  // Compare with the inventory that was applied last, to find the names that the certificates will lose.
  const applied = await appliedCluster(cluster, await state.openPki()).catch(() => ({ cluster }))
  const currentSans = extraSans(cluster)
  return disruptionBySettings(
    restarts,
    [...extraSans(applied.cluster)].filter((name) => !currentSans.has(name)),
  )
}

/** The additional names in the members' certificates. */
function extraSans({ tls, nodes }: Cluster): Set<string> {
  return new Set(tls.mode === 'off' ? [] : [...tls.sans, ...nodes.flatMap(({ sans }) => sans)])
}
