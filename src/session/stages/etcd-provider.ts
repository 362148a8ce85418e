import { randomBytes } from 'node:crypto'

import type { Secret } from '#base/secret.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import { desiredMembers } from '#desired/build-members.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { fetchBinaries, type BinariesToPush } from '#desired/fetch-binaries.ts'
import { withKeptSettings } from '#desired/kept-settings.ts'
import type { StageTarget, DesiredState, EtcdChange } from '#desired/state.ts'
import type { HostReading, Occasion, Probe, Preparation, Provider } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster, NodeName, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { readStoredLists, withStoredLists, type StoredLists } from '#observe/data/stored-member-list.ts'
import { asUnmanagedHost } from '#observe/foreign/as-found.ts'
import { readHost } from '#observe/parse/host.ts'
import { warnOfPartitions, withOnePartition } from '#observe/partitions.ts'
import { etcdProbe, hostProbe, peerPortsProbes, peersProbe } from '#observe/probe/host.ts'
import type { ParsedProbe } from '#observe/probe/parsed.ts'
import { reached, reachedHosts, type ObservedHost, type ObservedState } from '#observe/state.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { revokedByUser } from '#pki/revocation/by-user.ts'
import type { RemovedHost } from '#pki/state.ts'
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
import { decideFittingBootstrapState } from './fitting-formation.ts'
import { withoutHeldHosts } from './held-hosts.ts'
import { someMembers, wholeInventory } from './scope.ts'
import { readSecrets } from './step-inputs.ts'

export type ClusterProvider = Provider<DesiredState, ObservedState, StageTarget>

/**
 * The engine plans and applies changes, but knows nothing of etcd. This class supplies that knowledge for one run of a
 * command. The engine reads the hosts with the scripts from `probes`, parses the output with `observedFrom`, gets the
 * desired state from `prepare`, and refuses if a check finds problems.
 *
 * In the options, `joins` and `leaves` are the members that the run adds and removes, `restores` is the snapshot that
 * it restores, and `scope` says what it checks and may write. A store is the opened directory `pki/`.
 */
export class EtcdProvider implements ClusterProvider {
  readonly #options: ProviderOptions
  readonly #cluster: Cluster
  /** The cluster token, if this run bootstraps a cluster. */
  readonly #freshToken = randomBytes(16).toString('hex')
  readonly #pki: ClusterPki
  #binaries: Promise<BinariesToPush> | undefined
  #lastObserved: ObservedState | undefined
  #hasObservedCluster = false
  /** The member lists that `readMore` has read from the members' databases. */
  #storedLists: StoredLists = new Map()
  readonly #parsed = new WeakMap<HostReading, ObservedHost>()
  readonly certainToChange: boolean
  readonly reusesReadings: boolean
  readonly #store: PkiStore | undefined
  /**
   * What `pki/` recorded at the start of the run: whether the cluster is bootstrapped, and the removed members whose
   * hosts need a cleanup. The run itself may change these records.
   */
  readonly #recorded: { isFormed: boolean; left: readonly RemovedHost[] }
  /** The store as the last `prepare` has left it. Undefined if `pki/` does not match the certificates on the hosts. */
  #preparedStore: PkiStore | undefined

  /** Reads `pki/` first, which the checks need. */
  static async open(options: ProviderOptions, state: StoredState): Promise<EtcdProvider> {
    const pki = createClusterPki(options, state)
    return new EtcdProvider(options, state, pki, await pki.open())
  }

  /** Without `store`, the checks treat `pki/` as missing. */
  constructor(options: ProviderOptions, state: StoredState, pki = createClusterPki(options, state), store?: PkiStore) {
    this.#options = options
    this.#cluster = clusterDuringRun(options)
    this.#pki = pki
    // If a change is certain, the engine locks the hosts before it reads them. Without `pki/`, it must issue
    // certificates.
    this.certainToChange = store === undefined || options.locksAtOnce === true
    // Clients are waiting during a restore. If its file is on a host already, save a round trip by starting from the
    // readings of the hosts that the operation has just taken.
    this.reusesReadings = options.restores?.isFileOnHost === true
    this.#store = store
    this.#recorded = { isFormed: store?.records.formed !== undefined, left: store?.records.left ?? [] }
  }

  readonly probes = (host: string, when: Occasion = 'before changes'): Probe[] => {
    const node = this.#nodeOf(host)
    if (node === undefined) return []
    const probes = [hostProbe(this.#cluster, node, this.#lastObserved?.hosts.get(host)), etcdProbe(this.#cluster, node)]
    probes.push(...this.#moreProbes(host))
    // Until a host shows an existing cluster, the run may have to bootstrap one, so also probe the network between the
    // peers. The first member of a restore from a file on its host starts alone, and needs no peers.
    const isFirstOfRestore = this.#options.restores?.isFileOnHost === true
    if (when === 'before changes' && !this.#hasObservedCluster && !isFirstOfRestore)
      return [...probes, peersProbe(this.#cluster, node)]
    // The quorum check before the stop of a member needs the links between members. A run that adds or removes a member
    // needs them before every batch of changes.
    const { joins, leaves } = this.#options
    const needsLinks = when !== 'during changes' || (joins ?? leaves) !== undefined
    return needsLinks ? [...probes, ...peerPortsProbes(this.#cluster, host, this.#lastObserved)] : probes
  }

  #nodeOf(host: string): Node | undefined {
    const { leaves } = this.#options
    return leaves?.name === host ? leaves.node : this.#cluster.nodes.find(({ name }) => name === host)
  }

  #moreProbes(host: string): ParsedProbe[] {
    const { probes = [] } = this.#options
    const node = this.#nodeOf(host)
    return node === undefined ? [] : probes.map((makeProbe) => makeProbe(clusterOn(this.#cluster, node)))
  }

  #parse(readings: ReadonlyMap<string, HostReading>): ObservedState {
    const parse = (name: string, reading: HostReading): ObservedHost => {
      const hostState = this.#parsed.getOrInsertComputed(reading, () =>
        readHost(this.#cluster, reading, this.#moreProbes(name)),
      )
      const adjusted = asUnmanagedHost(this.#cluster, name, hostState)
      return this.#options.correct?.(this.#cluster, name, adjusted) ?? adjusted
    }
    const hosts = new Map([...readings].map(([name, reading]) => [name, parse(name, reading)]))
    return withoutHeldHosts(this.#cluster, this.#options, { hosts })
  }

  /** Reads the member lists in the databases of stopped members, so that they can be compared before one starts. */
  readonly readMore: NonNullable<ClusterProvider['readMore']> = async (readings, hosts) => {
    // A restore replaces all data.
    if (this.#options.restores !== undefined) return
    const observed = this.#parse(readings)
    this.#storedLists = await readStoredLists({ ...hosts, cluster: this.#cluster }, observed)
    const { on: selectedNodes, joins, leaves, emit } = this.#options
    const mayStart = (host: NodeName): boolean =>
      (joins ?? leaves) === undefined &&
      selectedNodes?.has(host) !== false &&
      reached(observed, host)?.process === undefined
    for (const [host, list] of this.#storedLists)
      if (list === undefined && mayStart(host))
        emit({
          type: 'warning',
          host,
          message: 'the member list in its database could not be read, so it was not compared with that of the others',
        })
  }

  readonly observedFrom = (readings: ReadonlyMap<string, HostReading>): ObservedState => {
    const observed = withOnePartition(withStoredLists(this.#parse(readings), this.#storedLists))
    warnOfPartitions(this.#options.emit, observed)
    this.#lastObserved = observed
    this.#hasObservedCluster ||= reachedHosts(observed).some(
      ([, hostState]) => hostState.formed !== undefined || hostState.process !== undefined,
    )
    return observed
  }

  readonly textOn = (observed: ObservedState, host: string, path: string): string | undefined =>
    reached(observed, host)?.files.get(path)?.text

  readonly check = (observed: ObservedState): Problem[] => {
    const isFormed = this.#hasObservedCluster || this.#recorded.isFormed
    const { left: pendingCleanups } = this.#recorded
    return clusterProblems(
      this.#options,
      { cluster: this.#cluster, store: this.#store, isFormed, left: pendingCleanups },
      observed,
    )
  }

  readonly checkDesired = ({ formation }: DesiredState, withLeavingHost: ObservedState): Problem[] => {
    const observed = withoutRemoved(this.#cluster, this.#options, withLeavingHost)
    // `peerPortProblems` reports a peer port that admits client certificates. Skip it if this run closes the port to
    // them, by reserving a common name for peers. `pki/` does not have that name yet during the `plan` of a new
    // cluster.
    const willReservePeerName = this.#pki.peerName(this.#preparedStore, formation) !== this.#preparedStore?.peerName
    return [
      // An expired CA is no obstacle to its replacement.
      ...(this.#options.caChange === undefined
        ? expiredCaProblems(this.#cluster, this.#preparedStore, new Date())
        : []),
      ...validityProblems(this.#cluster, observed, this.#preparedStore, this.#restartedAsTheyAre()),
      ...(this.#options.scope.checks.includes('whole cluster') && !willReservePeerName
        ? peerPortProblems(this.#cluster, this.#preparedStore)
        : []),
      ...(this.#options.scope.checks.includes('whole cluster')
        ? signerProblems(
            this.#cluster,
            this.#preparedStore,
            this.#pki.certificates.outdated(this.#preparedStore, observed),
          )
        : []),
    ]
  }

  /** The members that this run restarts without writing their files. */
  #restartedAsTheyAre(): ReadonlySet<NodeName> | undefined {
    const { scope, on: selectedNodes } = this.#options
    return scope.checks.includes('present files')
      ? (selectedNodes ?? new Set(this.#cluster.nodes.map(({ name }) => name)))
      : undefined
  }

  /** The quorum check: returns a problem if this change would take down a member that the cluster needs. */
  readonly guard = (change: EtcdChange, _: DesiredState, observed: ObservedState): Problem | undefined =>
    guard(this.#cluster, change, observed)

  /**
   * Computes the desired state for the stage `target`. With the purpose `apply`, it first downloads the binaries and
   * issues the certificates that are due. `compare` only asks whether anything would change, and gets undefined if such
   * work is needed.
   */
  readonly prepare = async (
    withLeavingHost: ObservedState,
    { purpose, target }: Preparation<StageTarget>,
  ): Promise<DesiredState | undefined> => {
    const { on: selectedNodes, joins, restores, leaves, caChange, emit } = this.#options
    const observed = withoutRemoved(this.#cluster, this.#options, withLeavingHost)
    const cluster = this.#options.clusterAt?.(this.#cluster, target) ?? this.#cluster
    const store = await this.#pki.open()
    const facts = { cluster, store, freshToken: restores?.prepared?.token ?? this.#freshToken, purpose }
    // `formation` says whether the cluster exists already, or must be bootstrapped.
    const { formation, isPkiCurrent } = this.#options.formation
      ? { formation: this.#options.formation, isPkiCurrent: true }
      : await decideFittingBootstrapState(this.#options, facts, observed)
    if (store !== undefined && purpose === 'apply') await caChange?.moveTo(store, target, emit)
    // The pending work in `pki/`: certificates to issue, a cluster ID to record, and a new revocation list.
    const due = store === undefined ? [] : this.#pki.certificates.due(store, observed, cluster)
    const unrecorded = this.#pki.unremembered(store, observed, formation)
    const isCrlDue = store !== undefined && (this.#pki.listIsDue(store) || this.#revokesUnused(store, observed))
    if (purpose === 'compare' && (store === undefined || due.length > 0 || isCrlDue || unrecorded !== undefined))
      return undefined
    const mayWrite = purpose === 'apply' && this.#options.scope.writes.includes('files')
    // Gets the binaries first, so that no CA is created if they are missing.
    const binaries = this.#usesBinaries() ? await this.#getBinaries(observed, mayWrite) : undefined
    const preparedStore = mayWrite ? await this.#pki.write(store, observed, formation, cluster) : store
    this.#preparedStore = isPkiCurrent ? preparedStore : undefined
    if (binaries === 'not-at-hand' && purpose === 'compare') return undefined
    const isRestore = restores !== undefined
    const { settings } = this.#options.scope
    // Set if the run changes only these settings of etcd, and members keep their unit and all others.
    const onlySettings = settings === 'all' ? undefined : settings
    const additions = onlySettings
      ? []
      : await additionsOfFeatures({ cluster, store: preparedStore, formation, observed, mayWrite, isRestore })
    const restartTogether = this.#options.restartsTogether?.(target) ?? false
    const members = desiredMembers({
      cluster,
      observed,
      formation,
      joins,
      store: preparedStore,
      peerName: this.#pki.peerName(preparedStore, formation),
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
      ca: preparedStore && caChange?.targetOf(preparedStore),
      revokedByUser: preparedStore && revokedByUser(preparedStore),
      on: selectedNodes,
      joins,
      restores,
      leaves: leaves && { ...leaves, ...(leaves.node?.paths && { paths: leaves.node.paths }) },
      ...(await this.#options.login?.(observed)),
      restartTogether,
      members: onlySettings ? withKeptSettings(members, observed, onlySettings) : members,
    }
  }

  #revokesUnused(store: PkiStore, observed: ObservedState): boolean {
    return this.#options.scope.writes.includes('files') && this.#pki.hasUnusedKeys(store, observed)
  }

  /** Returns the clients to which `apply` would issue a certificate in an existing `pki/`. */
  dueClients(observed: ObservedState): string[] {
    const due = this.#store === undefined ? [] : this.#pki.certificates.due(this.#store, observed)
    return due.filter(isUsersClient).map(({ name }) => name)
  }

  /** Describes what `apply` would change in `pki/`. */
  async toBeMade(observed: ObservedState): Promise<string[]> {
    return this.#pki.toBeMade(await this.#pki.open(), observed)
  }

  /** Whether the binaries were available when the desired state was prepared. `plan` downloads nothing. */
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

  async #getBinaries(observed: ObservedState, download: boolean): Promise<BinariesToPush | 'not-at-hand'> {
    if (this.#binaries !== undefined) return this.#binaries
    const architectures = new Set(reachedHosts(observed).flatMap(([, hostState]) => hostState.architecture ?? []))
    const binaries = await (this.#options.getBinaries?.(this.#options, observed) ??
      fetchBinaries({ ...this.#options, cluster: this.#cluster, architectures, download }))
    if (binaries !== 'not-at-hand') this.#binaries = Promise.resolve(binaries)
    return binaries
  }
}

/** Opens a provider for the cluster of the session. By default, it prepares and checks what `up` does. */
export async function openProvider(session: Session, change: ProviderRequest = {}): Promise<EtcdProvider> {
  const { cluster, emit, signal, on: selectedNodes } = session
  const { scope = selectedNodes === undefined ? wholeInventory : someMembers } = change
  // A member that joins during `tls enable` gets the settings of the others, not yet those of the inventory. So it may
  // need the password of etcd's user root, even if the inventory no longer does.
  const clusterAtJoin = change.joins === undefined ? cluster : (change.clusterAt?.(cluster, undefined) ?? cluster)
  const options: ProviderOptions = {
    cluster,
    emit,
    signal,
    on: selectedNodes,
    scope,
    recorded: await session.state.record.read(),
    reveal: session.reveal,
    login:
      needsPassword(clusterAtJoin) && scope.writes.includes('files')
        ? (await import('#login/desired-login.ts')).desiredLogin(session, {
            isRestore: change.restores !== undefined,
          })
        : undefined,
    ...change,
  }
  return EtcdProvider.open(options, session.state)
}

/** What a command passes to `openProvider`: how its run differs from `up`. The other options come from the session. */
export type ProviderRequest = ChangeRun & Pick<ProviderOptions, 'recorded' | 'on'>

function clusterDuringRun({ cluster, leaves, clusterDuring }: ProviderOptions): Cluster {
  const remaining = leaves === undefined ? cluster : withoutNode(cluster, leaves.name)
  return clusterDuring?.(remaining) ?? remaining
}

function createClusterPki(options: ProviderOptions, state: StoredState): ClusterPki {
  const replacesRevoked = options.scope.writes.includes('inventory')
  const isFirstUp = options.restores === undefined && options.operation === undefined
  const isRecovery = isPartOfRestore(options)
  return new ClusterPki({
    ...options,
    state,
    cluster: clusterDuringRun(options),
    replacesRevoked,
    isFirstUp,
    isRecovery,
  })
}
