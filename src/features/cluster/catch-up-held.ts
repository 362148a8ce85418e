import { DeployError, DeployErrors, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { runsAsDesired } from '#desired/compare-process.ts'
import type { Renewal } from '#desired/renewal.ts'
import { allWaves } from '#engine/plan.ts'
import { deliver } from '#features/delivery/api.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { hiddenHold, withoutHeld } from '#observe/holds.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { backdated } from '#pki/backdated.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { hostAdminName } from '#pki/own-client.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster } from '#session/applied.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { runStages } from '#session/stages/run-stages.ts'
import type { Scope } from '#session/stages/scope.ts'
import { noInputs } from '#session/stages/step-inputs.ts'
import { catchUp } from '../../../playbooks/start.ts'

interface Release {
  /** The held members that are about to start. */
  names: readonly NodeName[]
  observed: ObservedState
  /** What an unfinished operation has changed so far. */
  change: ClusterChange
}

/**
 * Gives held members the settings, binaries and certificates that the others have got meanwhile. If another member is
 * down, the start is a repair, so a failure is then only a warning.
 */
export async function catchUpHeld(session: Session, options: ChangeOptions, release: Release): Promise<void> {
  const observed = withoutHeld(session.cluster, release.observed)
  // No command changes a cluster whose members are all held.
  if (reachedHosts(observed).length === 0) return
  try {
    await installMissed(session, options, { ...release, observed })
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError || error instanceof DeployErrors)) throw error
    const others = session.cluster.nodes.filter(({ name }) => hiddenHold(observed, name) === undefined)
    if (others.every(({ name }) => isHealthy(reached(observed, name)))) throw error
    session.emit({
      type: 'warning',
      host: release.names.join(', '),
      message: `it starts with the files that it has, as another member is down: ${error.message}`,
      next: [`afterwards, give it what it has missed: ${suggest`up`}`],
    })
  }
}

const scope: Scope = { checks: ['new files', 'held members'], writes: ['files', 'inventory'], settings: 'all' }

async function installMissed(fullSession: Session, options: ChangeOptions, release: Release): Promise<void> {
  // The run applies nothing new, so other controllers must not take this one's inventory for the applied one.
  const { sharing, ...session } = fullSession
  await sharing?.beforeApplying('certificates')
  const onHeld = { ...session, cluster: await clusterOfOthers(session, release), on: new Set(release.names) }
  const renewal = missedRenewal(onHeld.cluster, await session.state.openPki(), release)
  // `mixesReleases`: the held members may have missed an upgrade.
  const change = {
    ...release.change,
    ...(renewal && { renewal }),
    scope,
    mixesReleases: true,
    withoutUnreachable: true,
  } as const
  await runStages(onHeld, catchUp.stages, options, change)
  await deliver(onHeld, options, 'nothing')
}

/**
 * `rotate-certs` may have been run after a leak. So a held member gets a new certificate too if all other members have
 * got one of that kind during its hold. Not if a person must sign it, which may take days: `status` reports its expiry.
 */
function missedRenewal(
  cluster: Cluster,
  store: PkiStore | undefined,
  { names, observed }: Release,
): Renewal | undefined {
  if (store === undefined || store.signing.isByHand || cluster.tls.mode === 'off') return undefined
  const others = reachedHosts(observed).map(([name]) => name)
  const missed = names.flatMap((name) => {
    const holdBegan = backdated(Date.parse(hiddenHold(observed, name)?.hold.since ?? ''))
    const isNewer = (node: NodeName, kind: LeafKind): boolean => {
      const leaf = store.leaf(kind === 'client' ? hostAdminName(node) : memberLeafName(cluster, node), kind)
      return leaf !== undefined && leaf.certificate.notBefore >= holdBegan
    }
    return (['server', 'peer', 'client'] as const)
      .filter((kind) => store.canSign(kind) && !isNewer(name, kind) && others.every((other) => isNewer(other, kind)))
      .map((kind) => ({ name, kind }))
  })
  if (missed.length === 0) return undefined
  return { kinds: new Set(missed.map(({ kind }) => kind)), nodes: new Set(missed.map(({ name }) => name)) }
}

/**
 * Returns the inventory with which the other members run. The file may have edits that nobody has applied, and the
 * record of the applied one lacks what another controller has done with its own `pki/`.
 */
async function clusterOfOthers(session: Session, { names, observed, change }: Release): Promise<Cluster> {
  // An unfinished operation has applied a part of the file, which the record lacks.
  if (change.operation !== undefined) return session.cluster
  const { cluster: applied } = await appliedCluster(session.cluster, await session.state.openPki())
  // Only a process shows which settings the others have, and a member that has lost its data would fail the checks.
  const running = new Set(reachedHosts(observed).flatMap(([name, { process }]) => (process === undefined ? [] : name)))
  if (running.size === 0) return applied
  const [ofApplied, ofFile] = await Promise.allSettled(
    [applied, session.cluster].map((cluster) => driftOfOthers({ ...session, cluster, on: running }, observed)),
  )
  const [appliedDrift, fileDrift] = [ofApplied, ofFile].map((each) =>
    each?.status === 'fulfilled' ? each.value : Infinity,
  ) as [number, number]
  if (fileDrift < appliedDrift) return session.cluster
  if (appliedDrift < Infinity) return applied
  if (ofFile?.status === 'rejected') throw ofFile.reason
  throw refusedError({
    message: `${names.join(', ')} cannot get the settings of the other members, as ${session.cluster.file} has different ones`,
    next: [
      'if the file is outdated, get the current one',
      `if it has your edits, apply them first: ${suggest`up`}`,
      `then: ${suggest`start --on ${names.join(',')}`}`,
    ],
  })
}

/** Counts the changes that this inventory would make on the other hosts. Infinite if no member runs with its settings. */
async function driftOfOthers(session: Session, observed: ObservedState): Promise<number> {
  const provider = await openProvider(session, { uses: noInputs })
  const desired = await provider.prepare(observed, { purpose: 'plan' })
  // After an interrupted `up`, only some members have the new settings.
  const fits = reachedHosts(observed).some(([name, { process }]) => {
    const member = desired?.members.get(name)
    return process !== undefined && member !== undefined && runsAsDesired(process, member)
  })
  if (desired === undefined || !fits) return Infinity
  return catchUp.stages.flatMap((stage) => allWaves(stage, desired, observed)).flat().length
}
