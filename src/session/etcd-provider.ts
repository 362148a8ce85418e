import { randomBytes } from 'node:crypto'

import type { HostReading, Probe, Preparation, Provider } from '../engine/playbook.ts'
import type { Problem } from '../engine/problem.ts'
import { isAddressTarget, moving } from '../features/addresses/stages.ts'
import { guard } from '../preflight/quorum/restart.ts'
import { clusterOn } from '../inventory/paths/cluster-on.ts'
import type { Cluster, NodeName } from '../inventory/model.ts'
import { withoutNode } from '../inventory/without-node.ts'
import type { Secret } from '../base/secret.ts'
import type { Left } from '../pki/state.ts'
import type { PkiStore } from '../pki/store.ts'
import { isCaTarget } from '../features/certificates/rotate/ca-stages.ts'
import { ClusterPki } from '../desired/cluster-pki.ts'
import { bringBinaries, type BroughtBinaries } from '../desired/fetch-binaries.ts'
import { etcdProbe, hostProbe, peersProbe } from '../observe/probe/host.ts'
import { recoveryProbe } from '../features/addresses/probe.ts'
import { asFound, withoutReturned } from '../observe/found/as-found.ts'
import { readHost } from '../observe/parse/host.ts'
import { reachedHosts, type ObservedState } from '../observe/state.ts'
import type { ClusterChange, ProviderOptions } from './cluster-change.ts'
import { binariesForRestore } from '../features/backups/restore/binaries.ts'
import type { Session } from './session.ts'
import { clusterProblems, isNarrowedUp, withoutRemoved } from './cluster-problems.ts'
import { fittingFormation } from './fitting-formation.ts'
import type { StageTarget, DesiredState, EtcdChange } from '../desired/state.ts'
import { isTlsTarget, withTlsStage } from '../features/certificates/tls-enable/tls-stages.ts'
import { membersWanted } from '../desired/build-members.ts'
import { upgradeProbe } from '../features/upgrade/probe.ts'
import { expiredCaProblems, validityProblems } from '../preflight/certificate-validity.ts'
import type { StoredState } from '../state/state.ts'
import { readSecrets } from './step-inputs.ts'

/** Provides one etcd cluster to the engine: its probes, its desired state and its checks. */
export class EtcdProvider implements Provider<DesiredState, ObservedState, StageTarget> {
  readonly #options: ProviderOptions
  readonly #cluster: Cluster
  /** The cluster with the old addresses of members that move. */
  readonly #unmoved: Cluster
  /** The cluster token, if this run bootstraps a cluster. */
  readonly #freshToken = randomBytes(16).toString('hex')
  readonly #pki: ClusterPki
  #binaries: Promise<BroughtBinaries> | undefined
  #before: ObservedState | undefined
  #hasSeenCluster = false
  certainToChange = false
  #store: PkiStore | undefined
  /** The facts in `pki/` at the start of the run, which changes them. */
  #recorded: { isFormed: boolean; left: readonly Left[] } = { isFormed: false, left: [] }
  /** The store after the last `prepare`. */
  #ready: PkiStore | undefined

  constructor(options: ProviderOptions, state: StoredState) {
    this.#options = options
    const { cluster, moves, leaves } = options
    this.#unmoved = leaves === undefined ? cluster : withoutNode(cluster, leaves.name)
    this.#cluster = moves === undefined ? this.#unmoved : moving(this.#unmoved, moves)
    const replacesRevoked = options.may === 'form' || isNarrowedUp(options)
    this.#pki = new ClusterPki({ ...options, state, cluster: this.#cluster, replacesRevoked })
  }

  /** Reads `pki/`, which the first check needs. */
  async open(): Promise<void> {
    const store = await this.#pki.open()
    // Without `pki/`, certificates must be issued.
    this.certainToChange = store === undefined || this.#options.isCertain === true
    this.#store = store
    this.#recorded = { isFormed: store?.formed !== undefined, left: store?.left ?? [] }
  }

  probes = (host: string, when: 'before changes' | 'during changes' = 'before changes'): Probe[] => {
    const { leaves } = this.#options
    const node = leaves?.name === host ? leaves.node : this.#cluster.nodes.find(({ name }) => name === host)
    if (node === undefined) return []
    const probes = [hostProbe(this.#cluster, node, this.#before?.hosts.get(host)), etcdProbe(this.#cluster, node)]
    if (this.#options.recovers === true) probes.push(recoveryProbe(clusterOn(this.#cluster, node)))
    if (this.#options.upgrades === true) probes.push(upgradeProbe(clusterOn(this.#cluster, node)))
    // Before a bootstrap, the peer ports must be reachable. Existing members wait for each other.
    const asksPeers = when === 'before changes' && !this.#hasSeenCluster
    return asksPeers ? [...probes, peersProbe(this.#cluster, node)] : probes
  }

  see = (readings: ReadonlyMap<string, HostReading>): ObservedState => {
    const seen = {
      hosts: new Map(
        [...readings].map(([name, reading]) => {
          const on = asFound(this.#cluster, name, readHost(this.#cluster, reading))
          return [name, this.#options.adopts === true ? withoutReturned(this.#cluster, name, on) : on]
        }),
      ),
    }
    this.#before = seen
    this.#hasSeenCluster ||= reachedHosts(seen).some(([, on]) => on.formed !== undefined || on.process !== undefined)
    return seen
  }

  check = (all: ObservedState): Problem[] => {
    const isFormed = this.#hasSeenCluster || this.#recorded.isFormed
    const { left } = this.#recorded
    return clusterProblems(this.#options, { cluster: this.#cluster, store: this.#store, isFormed, left }, all)
  }

  checkWanted = (_: DesiredState, all: ObservedState): Problem[] => {
    const seen = withoutRemoved(this.#cluster, this.#options, all)
    return [
      // A rotation replaces an expired CA.
      ...(this.#options.rotation === undefined ? expiredCaProblems(this.#cluster, this.#ready, new Date()) : []),
      ...validityProblems(this.#cluster, seen, this.#ready, this.#restarted()),
    ]
  }

  /** The members that this run restarts without writing their files. */
  #restarted(): ReadonlySet<NodeName> | undefined {
    const { may, on } = this.#options
    return may === 'restart' ? (on ?? new Set(this.#cluster.nodes.map(({ name }) => name))) : undefined
  }

  guard = (change: EtcdChange, _: DesiredState, seen: ObservedState): Problem | undefined =>
    guard(this.#cluster, change, seen)

  prepare = async (
    all: ObservedState,
    { purpose, target }: Preparation<StageTarget>,
  ): Promise<DesiredState | undefined> => {
    const { on, joins, restores, leaves, rotation } = this.#options
    const seen = withoutRemoved(this.#cluster, this.#options, all)
    const cluster = this.#clusterAt(target)
    const store = await this.#pki.open()
    const formation = await fittingFormation(this.#options, { cluster, store, freshToken: this.#freshToken }, seen)
    if (store !== undefined && isCaTarget(target) && purpose === 'apply') await this.#pki.moveTo(store, target)
    const due = store === undefined ? [] : this.#pki.due(store, seen, cluster)
    const unremembered = this.#pki.unremembered(store, seen, formation)
    const listIsDue = store !== undefined && this.#pki.listIsDue(store)
    if (purpose === 'glance' && (store === undefined || due.length > 0 || listIsDue || unremembered !== undefined))
      return undefined
    const mayWrite = purpose === 'apply' && this.#options.may !== 'restart'
    // Gets the binaries first, so that no CA is created if they are missing.
    const binaries = this.#usesBinaries() ? await this.#getBinaries(seen, mayWrite) : undefined
    const ready = mayWrite ? await this.#pki.write(store, seen, formation, cluster) : store
    this.#ready = ready
    if (binaries === 'not-at-hand' && purpose === 'glance') return undefined
    const restartTogether = rotation?.restartTogether === true || target === 'find each other'
    return {
      cluster,
      formation,
      ca: this.#pki.caTarget(ready),
      on,
      joins,
      restores,
      leaves: leaves && { name: leaves.name, id: leaves.id, ...(leaves.node?.paths && { paths: leaves.node.paths }) },
      restartTogether,
      ...(restartTogether && { together: true as const }),
      members: membersWanted({
        cluster,
        seen,
        formation,
        store: ready,
        due: mayWrite ? [] : due,
        brought: binaries === 'not-at-hand' ? undefined : binaries,
        secrets: await this.#secrets(),
      }),
    }
  }

  /** Returns the clients to which `apply` would issue a certificate in an existing `pki/`. */
  dueClients(seen: ObservedState): string[] {
    const due = this.#store === undefined ? [] : this.#pki.due(this.#store, seen)
    return due.flatMap(({ kind, name }) => (kind === 'client' ? [name] : []))
  }

  /** Describes what `apply` would change in `pki/`. */
  async toBeMade(seen: ObservedState): Promise<string[]> {
    return this.#pki.toBeMade(await this.#pki.open(), seen)
  }

  #clusterAt(target: StageTarget | undefined): Cluster {
    const { moves, enablesTls } = this.#options
    if (moves !== undefined) return moving(this.#unmoved, moves, isAddressTarget(target) ? target : undefined)
    if (enablesTls !== true) return this.#cluster
    return withTlsStage(this.#cluster, isTlsTarget(target) ? target : 'both for clients')
  }

  #usesBinaries(): boolean {
    return this.#options.uses?.binaries ?? this.#options.may !== 'restart'
  }

  async #secrets(): Promise<ReadonlyMap<string, Secret>> {
    const { reveal, uses, may } = this.#options
    // `status` reads no secrets, and only compares the other files.
    if (reveal === undefined || (uses === undefined && may === 'restart')) return new Map()
    return readSecrets({ cluster: this.#cluster, reveal }, uses?.secretsOf)
  }

  async #getBinaries(seen: ObservedState, download: boolean): Promise<BroughtBinaries | 'not-at-hand'> {
    if (this.#binaries !== undefined) return this.#binaries
    const architectures = new Set(reachedHosts(seen).flatMap(([, on]) => on.architecture ?? []))
    const binaries =
      this.#options.restores === undefined
        ? await bringBinaries({ ...this.#options, architectures, download })
        : await binariesForRestore(this.#options, seen)
    if (binaries !== 'not-at-hand') this.#binaries = Promise.resolve(binaries)
    return binaries
  }
}

/** Opens a provider for the cluster of the session. Without other wishes, the change is the one of `up`. */
export async function openProvider(session: Session, change: ProviderWishes = {}): Promise<EtcdProvider> {
  const { cluster, emit, signal, on } = session
  const options: ProviderOptions = {
    cluster,
    emit,
    signal,
    on,
    may: on === undefined ? 'form' : 'change',
    recorded: await session.state.record.read(),
    reveal: session.reveal,
    ...change,
  }
  const provider = new EtcdProvider(options, session.state)
  await provider.open()
  return provider
}

export type ProviderWishes = ClusterChange & Pick<ProviderOptions, 'recorded'>
