import { randomBytes } from 'node:crypto'

import type { Secret } from '#base/secret.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import { desiredMembers } from '#desired/build-members.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { bringBinaries, type BroughtBinaries } from '#desired/fetch-binaries.ts'
import { withKeptSettings } from '#desired/kept-settings.ts'
import type { StageTarget, DesiredState, EtcdChange } from '#desired/state.ts'
import type { HostReading, Occasion, Probe, Preparation, Provider } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { readStoredLists, withStoredLists, type StoredLists } from '#observe/data/stored-member-list.ts'
import { asFound } from '#observe/foreign/as-found.ts'
import { readHost } from '#observe/parse/host.ts'
import { etcdProbe, hostProbe, peerPortsProbes, peersProbe } from '#observe/probe/host.ts'
import type { ParsedProbe } from '#observe/probe/parsed.ts'
import { warnOfSides, withOneSide } from '#observe/sides.ts'
import { reached, reachedHosts, type ObservedHost, type ObservedState } from '#observe/state.ts'
import type { Left } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { peerPortProblems } from '#preflight/certificates/peer-port.ts'
import { signerProblems } from '#preflight/certificates/signer.ts'
import { expiredCaProblems, validityProblems } from '#preflight/certificates/validity.ts'
import { guard } from '#preflight/quorum/restart.ts'
import type { StoredState } from '#state/state.ts'
import { additionsOfFeatures } from '../feature.ts'
import type { Session } from '../session.ts'
import { isPartOfRestore, type ChangeRun, type ProviderOptions } from './cluster-change.ts'
import { clusterProblems, withoutRemoved } from './cluster-problems.ts'
import { fittingFormation } from './fitting-formation.ts'
import { someMembers, wholeInventory } from './scope.ts'
import { readSecrets } from './step-inputs.ts'

export type ClusterProvider = Provider<DesiredState, ObservedState, StageTarget>

/** Provides one etcd cluster to the engine: its probes, its desired state and its checks. */
export class EtcdProvider implements ClusterProvider {
  readonly #options: ProviderOptions
  readonly #cluster: Cluster
  /** The cluster token, if this run bootstraps a cluster. */
  readonly #freshToken = randomBytes(16).toString('hex')
  readonly #pki: ClusterPki
  #binaries: Promise<BroughtBinaries> | undefined
  #before: ObservedState | undefined
  #hasObservedCluster = false
  #storedLists: StoredLists = new Map()
  readonly #parsed = new WeakMap<HostReading, ObservedHost>()
  readonly certainToChange: boolean
  readonly reusesReadings: boolean
  readonly #store: PkiStore | undefined
  /** The facts in `pki/` at the start of the run, which changes them. */
  readonly #recorded: { isFormed: boolean; left: readonly Left[] }
  /** The store after the last `prepare`, unless the hosts have other certificates. */
  #ready: PkiStore | undefined

  /** Reads `pki/` first, which the checks need. */
  static async open(options: ProviderOptions, state: StoredState): Promise<EtcdProvider> {
    const pki = pkiOf(options, state)
    return new EtcdProvider(options, state, pki, await pki.open())
  }

  /** Without `store`, the checks treat `pki/` as missing. */
  constructor(options: ProviderOptions, state: StoredState, pki = pkiOf(options, state), store?: PkiStore) {
    this.#options = options
    this.#cluster = clusterOf(options)
    this.#pki = pki
    // Without `pki/`, certificates must be issued.
    this.certainToChange = store === undefined || options.isCertain === true
    // Clients wait for the first member of a restore.
    this.reusesReadings = options.restores?.isOnHost === true
    this.#store = store
    this.#recorded = { isFormed: store?.records.formed !== undefined, left: store?.records.left ?? [] }
  }

  readonly probes = (host: string, when: Occasion = 'before changes'): Probe[] => {
    const node = this.#nodeOf(host)
    if (node === undefined) return []
    const probes = [hostProbe(this.#cluster, node, this.#before?.hosts.get(host)), etcdProbe(this.#cluster, node)]
    probes.push(...this.#moreProbes(host))
    // Until the hosts have shown a cluster, the run may have to bootstrap one.
    const isAlone = this.#options.restores?.isOnHost === true
    if (when === 'before changes' && !this.#hasObservedCluster && !isAlone)
      return [...probes, peersProbe(this.#cluster, node)]
    // The removal of a member is checked before every wave.
    const { joins, leaves } = this.#options
    const needsLinks = when !== 'during changes' || (joins ?? leaves) !== undefined
    return needsLinks ? [...probes, ...peerPortsProbes(this.#cluster, host, this.#before)] : probes
  }

  #nodeOf(host: string): Node | undefined {
    const { leaves } = this.#options
    return leaves?.name === host ? leaves.node : this.#cluster.nodes.find(({ name }) => name === host)
  }

  #moreProbes(host: string): ParsedProbe[] {
    const { probes = [] } = this.#options
    const node = this.#nodeOf(host)
    return node === undefined ? [] : probes.map((of) => of(clusterOn(this.#cluster, node)))
  }

  #parse(readings: ReadonlyMap<string, HostReading>): ObservedState {
    const parse = (name: string, reading: HostReading): ObservedHost => {
      const on = this.#parsed.get(reading) ?? readHost(this.#cluster, reading, this.#moreProbes(name))
      this.#parsed.set(reading, on)
      const found = asFound(this.#cluster, name, on)
      return this.#options.correct?.(this.#cluster, name, found) ?? found
    }
    return { hosts: new Map([...readings].map(([name, reading]) => [name, parse(name, reading)])) }
  }

  readonly readMore: NonNullable<ClusterProvider['readMore']> = async (readings, hosts) => {
    // A restore replaces all data.
    if (this.#options.restores !== undefined) return
    const observed = this.#parse(readings)
    this.#storedLists = await readStoredLists({ ...hosts, cluster: this.#cluster }, observed)
    const { on, joins, leaves, emit } = this.#options
    const mayStart = (host: NodeName): boolean =>
      (joins ?? leaves) === undefined && on?.has(host) !== false && reached(observed, host)?.process === undefined
    for (const [host, list] of this.#storedLists)
      if (list === undefined && mayStart(host))
        emit({
          type: 'warning',
          host,
          message: 'the member list in its database could not be read, so it was not compared with that of the others',
        })
  }

  readonly observedFrom = (readings: ReadonlyMap<string, HostReading>): ObservedState => {
    const observed = withOneSide(withStoredLists(this.#parse(readings), this.#storedLists))
    warnOfSides(this.#options.emit, observed)
    this.#before = observed
    this.#hasObservedCluster ||= reachedHosts(observed).some(
      ([, on]) => on.formed !== undefined || on.process !== undefined,
    )
    return observed
  }

  readonly textOn = (observed: ObservedState, host: string, path: string): string | undefined =>
    reached(observed, host)?.files.get(path)?.text

  readonly check = (all: ObservedState): Problem[] => {
    const isFormed = this.#hasObservedCluster || this.#recorded.isFormed
    const { left } = this.#recorded
    return clusterProblems(this.#options, { cluster: this.#cluster, store: this.#store, isFormed, left }, all)
  }

  readonly checkDesired = ({ formation }: DesiredState, all: ObservedState): Problem[] => {
    const observed = withoutRemoved(this.#cluster, this.#options, all)
    // `plan` of a new cluster has written nothing to `pki/`.
    const isIsolating = this.#pki.peerName(this.#ready, formation) !== this.#ready?.peerName
    return [
      // An expired CA is no obstacle to its replacement.
      ...(this.#options.caChange === undefined ? expiredCaProblems(this.#cluster, this.#ready, new Date()) : []),
      ...validityProblems(this.#cluster, observed, this.#ready, this.#restarted()),
      ...(this.#options.scope.checks.includes('whole cluster') && !isIsolating
        ? peerPortProblems(this.#cluster, this.#ready)
        : []),
      ...(this.#options.scope.checks.includes('whole cluster')
        ? signerProblems(this.#cluster, this.#ready, this.#pki.outdated(this.#ready, observed))
        : []),
    ]
  }

  /** The members that this run restarts without writing their files. */
  #restarted(): ReadonlySet<NodeName> | undefined {
    const { scope, on } = this.#options
    return scope.checks.includes('present files')
      ? (on ?? new Set(this.#cluster.nodes.map(({ name }) => name)))
      : undefined
  }

  readonly guard = (change: EtcdChange, _: DesiredState, observed: ObservedState): Problem | undefined =>
    guard(this.#cluster, change, observed)

  readonly prepare = async (
    all: ObservedState,
    { purpose, target }: Preparation<StageTarget>,
  ): Promise<DesiredState | undefined> => {
    const { on, joins, restores, leaves, caChange, emit } = this.#options
    const observed = withoutRemoved(this.#cluster, this.#options, all)
    const cluster = this.#options.clusterAt?.(this.#cluster, target) ?? this.#cluster
    const store = await this.#pki.open()
    const facts = { cluster, store, freshToken: restores?.prepared?.token ?? this.#freshToken, purpose }
    const { formation, isPkiCurrent } = await fittingFormation(this.#options, facts, observed)
    if (store !== undefined && purpose === 'apply') await caChange?.moveTo(store, target, emit)
    const due = store === undefined ? [] : this.#pki.due(store, observed, cluster)
    const unremembered = this.#pki.unremembered(store, observed, formation)
    const listIsDue = store !== undefined && this.#pki.listIsDue(store)
    if (purpose === 'compare' && (store === undefined || due.length > 0 || listIsDue || unremembered !== undefined))
      return undefined
    const mayWrite = purpose === 'apply' && this.#options.scope.writes.includes('files')
    // Gets the binaries first, so that no CA is created if they are missing.
    const binaries = this.#usesBinaries() ? await this.#getBinaries(observed, mayWrite) : undefined
    const ready = mayWrite ? await this.#pki.write(store, observed, formation, cluster) : store
    this.#ready = isPkiCurrent ? ready : undefined
    if (binaries === 'not-at-hand' && purpose === 'compare') return undefined
    const isRestore = restores !== undefined
    const { settings } = this.#options.scope
    const onlySettings = settings === 'all' ? undefined : settings
    const additions = onlySettings
      ? []
      : await additionsOfFeatures({ cluster, store: ready, formation, observed, mayWrite, isRestore })
    const restartTogether = this.#options.restartsTogether?.(target) ?? false
    const members = desiredMembers({
      cluster,
      observed,
      formation,
      joins,
      store: ready,
      peerName: this.#pki.peerName(ready, formation),
      due: mayWrite ? [] : due,
      brought: binaries === 'not-at-hand' ? undefined : binaries,
      secrets: await this.#secrets(),
      additions,
      isRestore,
      turnsOnProtections: this.#options.turnsOnProtections,
    })
    return {
      cluster,
      formation,
      ca: ready && caChange?.targetOf(ready),
      on,
      joins,
      restores,
      leaves: leaves && { ...leaves, ...(leaves.node?.paths && { paths: leaves.node.paths }) },
      ...(await this.#options.login?.(observed)),
      restartTogether,
      ...(restartTogether && { together: true as const }),
      members: onlySettings ? withKeptSettings(members, observed, onlySettings) : members,
    }
  }

  /** Returns the clients to which `apply` would issue a certificate in an existing `pki/`. */
  dueClients(observed: ObservedState): string[] {
    const due = this.#store === undefined ? [] : this.#pki.due(this.#store, observed)
    return due.flatMap(({ kind, name }) => (kind === 'client' ? [name] : []))
  }

  /** Describes what `apply` would change in `pki/`. */
  async toBeMade(observed: ObservedState): Promise<string[]> {
    return this.#pki.toBeMade(await this.#pki.open(), observed)
  }

  /** Whether the release was at hand when the desired state was prepared. `plan` downloads nothing. */
  hasBinaries(): boolean {
    return this.#binaries !== undefined
  }

  #usesBinaries(): boolean {
    return this.#options.uses?.binaries ?? this.#options.scope.writes.includes('files')
  }

  async #secrets(): Promise<ReadonlyMap<string, Secret>> {
    const { reveal, uses, scope } = this.#options
    // `status` reads no secrets, and only compares the other files.
    if (reveal === undefined || (uses === undefined && !scope.writes.includes('files'))) return new Map()
    return readSecrets({ cluster: this.#cluster, reveal }, uses?.secretsOf)
  }

  async #getBinaries(observed: ObservedState, download: boolean): Promise<BroughtBinaries | 'not-at-hand'> {
    if (this.#binaries !== undefined) return this.#binaries
    const architectures = new Set(reachedHosts(observed).flatMap(([, on]) => on.architecture ?? []))
    const binaries = await (this.#options.getBinaries?.(this.#options, observed) ??
      bringBinaries({ ...this.#options, cluster: this.#cluster, architectures, download }))
    if (binaries !== 'not-at-hand') this.#binaries = Promise.resolve(binaries)
    return binaries
  }
}

/** Opens a provider for the cluster of the session. By default, it prepares and checks what `up` does. */
export async function openProvider(session: Session, change: ProviderWishes = {}): Promise<EtcdProvider> {
  const { cluster, emit, signal, on } = session
  const { scope = on === undefined ? wholeInventory : someMembers } = change
  // A member that joins during `tls enable` still needs the password, although the inventory no longer does.
  const setUp = change.joins === undefined ? cluster : (change.clusterAt?.(cluster, undefined) ?? cluster)
  const options: ProviderOptions = {
    cluster,
    emit,
    signal,
    on,
    scope,
    recorded: await session.state.record.read(),
    reveal: session.reveal,
    login:
      needsPassword(setUp) && scope.writes.includes('files')
        ? (await import('#login/desired-login.ts')).desiredLogin(session, {
            isRestore: change.restores !== undefined,
          })
        : undefined,
    ...change,
  }
  return EtcdProvider.open(options, session.state)
}

export type ProviderWishes = ChangeRun & Pick<ProviderOptions, 'recorded' | 'on'>

function clusterOf({ cluster, leaves, clusterDuring }: ProviderOptions): Cluster {
  const remaining = leaves === undefined ? cluster : withoutNode(cluster, leaves.name)
  return clusterDuring?.(remaining) ?? remaining
}

function pkiOf(options: ProviderOptions, state: StoredState): ClusterPki {
  const replacesRevoked = options.scope.writes.includes('inventory')
  const isFirstUp = options.restores === undefined && options.operation === undefined
  const isRecovery = isPartOfRestore(options)
  return new ClusterPki({ ...options, state, cluster: clusterOf(options), replacesRevoked, isFirstUp, isRecovery })
}
