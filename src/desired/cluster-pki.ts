import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { task } from '#engine/task.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { keepHandedOut } from '#pki/certificate-at-client.ts'
import type { Certificate } from '#pki/certificate.ts'
import { library } from '#pki/encoding/x509.ts'
import type { IssueTimes } from '#pki/leaf.ts'
import { isInLastThird, reissueReasons } from '#pki/reissue.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { differsFromChain, differsFromSigner } from '#pki/signer/differs.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import { labelOf } from '#pki/signer/request.ts'
import type { PeerNameStage } from '#pki/state.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { refuseUnwritable } from '#pki/writable.ts'
import type { StoredState } from '#state/state.ts'
import { allowedRequest, refuseForbidden } from './ca-limits.ts'
import { adminName, leafRequests, unsettledAddresses, type NamedRequest } from './certificate-requests.ts'
import type { Formation, Remembered } from './formation.ts'
import { hostsClockMs, issueTimes, refuseClockBefore, refuseWrongClock } from './issue-times.ts'
import { listedRevocations } from './listed-revocations.ts'
import { refuseUnsignable } from './lost-ca-key.ts'
import { needsPeerName, withPeerName } from './peer-port.ts'
import { asksFor, isListExpiring, isListOld, isOld, isTooShort, type Renewal } from './renewal.ts'
import { isClientRevoked } from './revoked-clients.ts'
import { asRequested, fitOf, isSignedElsewhere, lacksNeeded, narrowedRequest } from './signed-certificates.ts'
import type { CaTarget, StageTarget } from './state.ts'

export interface PkiOptions {
  cluster: Cluster
  emit: Emit
  state: StoredState
  renewal?: Renewal
  /** Also renews old certificates, if the cluster needs no repair. */
  renewsOld?: true
  caChange?: CaChange
  /** The only members that get certificates in this run. */
  on?: ReadonlySet<string> | undefined
  /** Replaces revoked certificates of members, with which they could not connect to the others after a restart. */
  replacesRevoked?: boolean
  /** If the run bootstraps a cluster, it is a new empty one, not a restored one. */
  isFirstUp?: boolean
  /**
   * A recovery requests only the certificates that members need, because the signer may itself depend on this cluster.
   */
  isRecovery?: boolean
}

/** Changes the CAs in `pki/`, stage by stage. */
export interface CaChange {
  /** Returns the target at which `pki/` is now. */
  targetOf(store: PkiStore): CaTarget
  /** Stores the target of a stage in `pki/`, before the stage changes any host. */
  moveTo(store: PkiStore, target: StageTarget | undefined, emit: Emit): Promise<void>
}

/** The certificates of one cluster in `pki/`: finds out which ones are missing or outdated, and issues them. */
export class ClusterPki {
  readonly #options: PkiOptions
  readonly #cluster: Cluster
  #store: Promise<PkiStore | undefined> | undefined
  /** Serial numbers of the certificates that existed when the run began. */
  #before: ReadonlySet<string> | undefined
  /** Expiry of the revocation list when the run began. */
  #listBefore: number | undefined
  /** A member was not healthy when the run began. */
  #isRepair: boolean | undefined
  /** Decided by the first reading, so that restarts and repairs during the run do not change it. */
  #renewsOld: boolean | undefined

  constructor(options: PkiOptions) {
    this.#options = options
    this.#cluster = options.cluster
  }

  async open(): Promise<PkiStore | undefined> {
    this.#store ??= this.#options.state.openPkiToSign()
    const store = await this.#store
    // Load the library early, while the hosts are being read, if there will be new certificates.
    const { renewal } = this.#options
    const issues = store === undefined || (renewal !== undefined && renewal.withinDays === undefined)
    if (issues) void library().catch(() => {})
    this.#before ??= new Set(store?.issued.map(({ serial }) => serial))
    this.#listBefore ??= store?.crlNextUpdate.getTime()
    return store
  }

  /** Returns the certificates that are missing, have expired, or do not match the inventory or the current stage. */
  due(store: PkiStore, observed: ObservedState, cluster = this.#cluster): NamedRequest[] {
    const { renewal, replacesRevoked } = this.#options
    const hosts = new Map(reachedHosts(observed))
    const mayName = new Set(unsettledAddresses(cluster, hosts))
    const now = new Date(hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
    const requests = requestsOf(cluster, store, observed)
    const about = { before: this.#before ?? new Set<string>(), store, now }
    this.#renewsOld ??= this.#options.renewsOld === true && !needsRepair(cluster, observed)
    if (renewal?.lastThird === true)
      return requests.flatMap((request) => {
        const leaf = store.leaf(request.name, request.kind)
        if (isClientRevoked(store, request)) return []
        // Issue missing certificates of members and of the admin. Those of new clients are left to `up`.
        if (leaf === undefined)
          return store.canSign(request.kind) && (request.kind !== 'client' || request.name === adminName)
            ? [request]
            : []
        if (store.signing.isByHand && isSignedElsewhere(store, request))
          return store.hasAnswer(request) ? [request] : []
        if (!asksFor(renewal, { ...leaf, days: request.days }, about)) return []
        const before = asRequested(leaf)
        const ca = store.ca(store.generation, request.kind)
        const isEdited = leaf.adopted !== true && reissueReasons(before, { ...request, ca, mayName }).length > 0
        return [isEdited ? asBefore(request, before.certificate) : request]
      })
    return requests.filter((request) => {
      const generation = store.generationFor(request)
      const ca = store.ca(generation, request.kind)
      if (isClientRevoked(store, request)) return false
      const leaf = store.leaf(request.name, request.kind)
      const isSigned = isSignedElsewhere(store, request)
      if (isSigned && this.#sparesSigner(store, request)) return false
      if (leaf === undefined) return store.canSign(request.kind, generation)
      // The members of an adopted cluster keep their certificates until the next rotation.
      const isWrong = isSigned
        ? this.#replacesSigned(store, request, fitOf(leaf, request, { ca, mayName }), areAllHealthy(cluster, observed))
        : leaf.adopted === true
          ? lacksNeeded(leaf.certificate, request)
          : reissueReasons(leaf, { ...request, ca, mayName }).length > 0
      if (isWrong) return store.canSign(request.kind, generation)
      if (replacesRevoked === true && store.isRevoked(leaf.serial)) return true
      // A CA that has expired or lost its key cannot replace an expired certificate. Only `rotate-certs --ca` helps then.
      if (leaf.certificate.notAfter <= now && ca.notAfter > now)
        return store.canSign(request.kind, generation) || renewal !== undefined
      // A nightly job renews what it can, and does not wait for a person.
      if (isSigned && store.signing.isByHand && renewal?.withinDays !== undefined) return false
      if (renewal !== undefined) return asksFor(renewal, { ...leaf, days: request.days }, about)
      const isFromBefore = this.#before?.has(leaf.serial) !== false
      return (
        isFromBefore &&
        ca.notAfter > now &&
        this.#mayRenew(store, request) &&
        isOld({ ...leaf, days: request.days }, store, now)
      )
    })
  }

  /** Whether `up` renews this certificate if it is old. It never waits for a person to sign one that still works. */
  #mayRenew(store: PkiStore, request: NamedRequest): boolean {
    const { name, kind } = request
    const { on } = this.#options
    if (this.#renewsOld !== true || (on !== undefined && (kind === 'client' || !on.has(name)))) return false
    if (!isSignedElsewhere(store, request)) return true
    const { signer, isByHand } = store.signing
    return !isByHand && signer?.unusable === undefined && isSignerOf(signer, store.ca(store.generation, kind))
  }

  /** Certificates of a signer that work, but differ from the inventory, and that this run does not replace. */
  outdated(store: PkiStore | undefined, observed: ObservedState): NamedRequest[] {
    const ca = store?.signerCa()?.certificate
    if (store === undefined || ca === undefined) return []
    const mayName = new Set(unsettledAddresses(this.#cluster, new Map(reachedHosts(observed))))
    const due = this.due(store, observed).map(labelOf)
    return requestsOf(this.#cluster, store, observed).filter((request) => {
      const leaf = isSignedElsewhere(store, request) ? store.leaf(request.name, request.kind) : undefined
      if (leaf === undefined || isClientRevoked(store, request) || due.includes(labelOf(request))) return false
      return fitOf(leaf, request, { ca, mayName }) === 'outdated'
    })
  }

  /**
   * Returns true if the signer must not be asked for this certificate. A recovery needs no client certificates, and a
   * rotation cannot ask the previous signer, as the inventory no longer names it.
   */
  #sparesSigner(store: PkiStore, { name, kind }: NamedRequest): boolean {
    const { isRecovery, caChange } = this.#options
    const isClient = kind === 'client' && name !== adminName
    if (isRecovery === true && isClient) return true
    const isLeft = caChange !== undefined && !isSignerOf(store.signing.signer, store.ca(store.generation, kind))
    return isLeft && (isClient || store.leaf(name, kind) !== undefined)
  }

  /**
   * Whether to replace a signer's certificate. One that still works is kept if a new one would make the run wait for a
   * person, or delay a repair.
   */
  #replacesSigned(store: PkiStore, request: NamedRequest, fit: ReturnType<typeof fitOf>, isHealthy: boolean): boolean {
    const { isRecovery, caChange } = this.#options
    if (fit === 'unusable') return true
    if (isRecovery === true || caChange !== undefined) return false
    return store.signing.isByHand
      ? store.hasAnswer(request)
      : fit === 'outdated' && isHealthy && isSignerOf(store.signing.signer, store.ca(store.generation, request.kind))
  }

  /** Gets the due certificates from a signer early, so that an operation does not fail or pause for them halfway. */
  async signAhead(store: PkiStore, observed: ObservedState): Promise<void> {
    if ((await this.withSigner(store, observed)).signerCa() === undefined) return
    const due = this.due(store, observed).filter((request) => isSignedElsewhere(store, request))
    if (due.length === 0) return
    const times = issueTimes(observed, Date.now(), shortest(due))
    await this.#task(signing, () => store.signAhead(due.map((request) => ({ ...request, ...times }))))
  }

  /**
   * Replaces a CA that has signed nothing and differs from `tls.signer`, which needs no rotation. This happens after a
   * wrong first attempt, and in a cluster without TLS.
   */
  async withSigner(store: PkiStore, observed: ObservedState): Promise<PkiStore> {
    const { mode, key, subject, caYears: years, leafDays } = this.#cluster.tls
    const isFree = mode !== 'off' && this.#options.caChange === undefined && !store.isUsed
    if (!isFree || store.next !== undefined || !(differsFromSigner(store) || differsFromChain(store))) return store
    const { notBefore } = issueTimes(observed, Date.now(), leafDays)
    await store.replaceUnusedCa({ from: 'new', key, subject, years, notBefore })
    return store
  }

  /** Like `due`, but refuses certificates that members would reject, before any is issued. */
  async #issuable(store: PkiStore, observed: ObservedState, cluster = this.#cluster): Promise<NamedRequest[]> {
    refuseUnsignable(cluster, store, observed, this.#options.on)
    const due = this.due(store, observed, cluster)
    refuseForbidden(due, (kind) => store.ca(store.generation, kind))
    if (due.length > 0) {
      refuseWrongClock(observed, shortest(due))
      for (const ca of store.cas()) refuseClockBefore(ca, observed, Date.now())
    }
    return due
  }

  /** A renewal of all members also renews the revocation list, as it expires at the same time. Only once in a run. */
  listIsDue(store: PkiStore): boolean {
    return listedRevocations(this.#cluster, store).length > 0 || this.#renewsList(store)
  }

  #renewsList(store: PkiStore): boolean {
    const { renewal, on } = this.#options
    if (this.#listBefore !== store.crlNextUpdate.getTime()) return false
    if (renewal !== undefined) return isListExpiring(renewal, store, this.#cluster)
    return (
      this.#renewsOld === true &&
      on === undefined &&
      this.#cluster.tls.mode !== 'off' &&
      isListOld(store, this.#cluster)
    )
  }

  /** A new cluster with roles admits only members at its peer port. A restore keeps the choice stored in `pki/`. */
  peerName(store: PkiStore | undefined, formation: Pick<Formation, 'kind'>): PeerNameStage | undefined {
    const isNew = formation.kind === 'bootstrap' && (store === undefined || this.#options.isFirstUp === true)
    const isolates = isNew && this.#cluster.auth !== undefined && needsPeerName(this.#cluster, store)
    return isolates ? 'required' : store?.peerName
  }

  /** Describes what `write` would create. */
  async toBeMade(store: PkiStore | undefined, observed: ObservedState): Promise<string[]> {
    const due =
      store === undefined
        ? leafRequests(this.#cluster, new Map(reachedHosts(observed)))
        : await this.#issuable(store, observed)
    const revokes = listedRevocations(this.#cluster, store).length === 0 ? [] : [revoking]
    const list = store !== undefined && revokes.length === 0 && this.#renewsList(store) ? [renewingList] : revokes
    return [...(store === undefined ? [makingCa] : []), ...(due.length === 0 ? [] : [issuing(due)]), ...list]
  }

  /** Writes the CA, the certificates and the ID of a formed cluster to `pki/`, before any host changes. */
  async write(
    opened: PkiStore | undefined,
    observed: ObservedState,
    formation: Formation,
    cluster = this.#cluster,
  ): Promise<PkiStore> {
    const { leafDays, mode } = this.#cluster.tls
    if (opened === undefined && mode !== 'off') refuseWrongClock(observed, leafDays)
    // The ID of a new cluster is recorded only after its members have started.
    if (opened !== undefined && formation.kind === 'bootstrap') refuseUnwritable(opened.folder, 'the ID of the cluster')
    const store = opened ?? (await this.#task(makingCa, () => this.#create(issueTimes(observed, Date.now(), leafDays))))
    this.#store = Promise.resolve(await this.withSigner(store, observed))
    const peerName = this.peerName(opened, formation)
    if (peerName !== undefined) await store.setPeerName(peerName)
    const due = await this.#issuable(store, observed, cluster)
    this.#isRepair ??= formation.kind === 'formed' && !areAllHealthy(cluster, observed)
    if (due.length > 0 && !(await this.#postponesClients(store, due))) {
      const times = issueTimes(observed, Date.now(), shortest(due))
      const copies = this.#keepCopies(store, due, new Date(hostsClockMs(observed, Date.now(), leafDays)))
      await this.#task(issuing(due), () => store.issue(due.map((request) => ({ ...request, ...times }))))
      for (const copy of copies) warnOfCopy(this.#options.emit, copy)
    }
    const listed = listedRevocations(this.#cluster, store)
    if (listed.length > 0) await this.#task(revoking, () => store.revoke(listed, crlTimes(this.#cluster, new Date())))
    if (opened !== undefined && this.listIsDue(store))
      await this.#task(renewingList, () => store.renewCrl(crlTimes(this.#cluster, new Date())))
    const unremembered = this.unremembered(store, observed, formation)
    if (unremembered !== undefined) await store.records.rememberFormed({ ...unremembered, formedAt: new Date() })
    return store
  }

  /**
   * Records the certificates that clients without `deliver` still have after a renewal, so that `status` reports their
   * expiry. This comes before the renewal, because a run that is killed after it could not tell them any more.
   */
  #keepCopies(store: PkiStore, due: readonly NamedRequest[], now: Date): StoredLeaf[] {
    const { deliveries = [] } = this.#cluster
    return due.flatMap(({ name, kind, days }) => {
      const isByHand = kind === 'client' && name !== adminName && !deliveries.some(({ client }) => client === name)
      const leaf = isByHand ? store.leaf(name, kind) : undefined
      if (leaf === undefined) return []
      const isRenewal =
        this.#options.renewal !== undefined ||
        isInLastThird(leaf.certificate, now) ||
        isTooShort({ ...leaf, days }, store)
      if (!isRenewal) return []
      refuseUnwritable(store.folder, 'certificates')
      return [keepHandedOut(store, leaf)]
    })
  }

  /** Members that are down must not wait for a passphrase or a CA key that only the certificates of clients need. */
  async #postponesClients(store: PkiStore, due: readonly NamedRequest[]): Promise<boolean> {
    const { renewal, caChange, emit } = this.#options
    const areClients = due.every(({ kind, name }) => kind === 'client' && name !== adminName)
    if (this.#isRepair !== true || !areClients || renewal !== undefined || caChange !== undefined) return false
    try {
      refuseUnwritable(store.folder, 'certificates')
      await store.proveKey()
      await store.signAhead(due)
      return false
    } catch (error) {
      if (!(error instanceof DeployError)) throw error
      const message = `no certificate is issued for ${due.map(({ name }) => name).join(', ')}: ${error.message}`
      emit({ type: 'warning', message, next: [...error.next, `then issue it: ${suggest`up`}`] })
      return true
    }
  }

  /** Returns the cluster ID if all hosts have recorded it but `pki/` has not, as after a run that was killed. */
  unremembered(store: PkiStore | undefined, observed: ObservedState, formation: Formation): Remembered | undefined {
    if (formation.kind !== 'formed' || formation.clusterId === undefined || store?.records.formed !== undefined)
      return undefined
    const everyHostKnows = this.#cluster.nodes.every(({ name }) => reached(observed, name)?.formed !== undefined)
    return everyHostKnows ? { clusterId: formation.clusterId, token: formation.token } : undefined
  }

  async #create({ notBefore }: IssueTimes): Promise<PkiStore> {
    return this.#options.state.createPki(this.#cluster.tls, notBefore)
  }

  #task<T>(what: string, work: () => Promise<T>): Promise<T> {
    return task(this.#options.emit, { id: `t-${what}`, what }, work)
  }
}

/** A repair must not wait for a passphrase, a signer or a right clock that only a renewal needs. */
function needsRepair(cluster: Cluster, observed: ObservedState): boolean {
  return reachedHosts(observed).some(([, on]) => on.formed !== undefined) && !areAllHealthy(cluster, observed)
}

function warnOfCopy(emit: Emit, { name, certificate }: StoredLeaf): void {
  const until = certificate.notAfter.toISOString().slice(0, 10)
  emit({
    type: 'warning',
    message: `the certificate of ${name} is renewed only in pki/: the client has one that expires on ${until}`,
    next: [
      `write the new one, and copy it to the client: ${suggest`certs export ${name} --format pem`}`,
      `or let this command deliver it: set tls.clients.${name}.deliver`,
    ],
  })
}

/** The certificates that the inventory describes, with the names that their CAs allow. */
function requestsOf(cluster: Cluster, store: PkiStore, observed: ObservedState): NamedRequest[] {
  return leafRequests(cluster, new Map(reachedHosts(observed)))
    .map((request) =>
      allowedRequest(withPeerName(request, cluster, store.peerName), store.ca(store.generation, request.kind)),
    )
    .map((request) => (isSignedElsewhere(store, request) ? narrowedRequest(request, cluster) : request))
}

/** Asks for the subject, the names and the kind of key that a certificate has now. */
function asBefore(request: NamedRequest, { name, dnsNames, ipAddresses, key }: Certificate): NamedRequest {
  const { cn, ...subject } = name
  return { ...request, cn, subject, dnsNames, ipAddresses, key: key as NamedRequest['key'] }
}

const makingCa = 'make the CA'
const signing = 'get the certificates of the signer'
const renewingList = 'renew the revocation list'
const revoking = 'revoke the certificates in tls.revoked'

function issuing({ length }: readonly NamedRequest[]): string {
  return `issue ${length} certificate${length === 1 ? '' : 's'}`
}

/** Returns the validity of the certificate that expires first. */
function shortest(due: readonly NamedRequest[]): number {
  return Math.min(...due.map(({ days }) => days))
}
