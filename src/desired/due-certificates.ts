import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { isRemoved } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { isAdminName, isUsersClient } from '#pki/own-client.ts'
import { reissueReasons } from '#pki/reissue.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import { requestLabel } from '#pki/signer/request.ts'
import type { IssuedLeaf } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StoredState } from '#state/state.ts'
import { sharedAdminLeaf } from './admin-certificates.ts'
import { allowedRequest } from './ca-limits.ts'
import { adminName, leafRequests, unsettledAddresses, type NamedRequest } from './certificate-requests.ts'
import { heldSerials } from './held-certificates.ts'
import { hostsClockMs } from './issue-times.ts'
import { isControllerKeyOnHosts, keysOfCopiedHost, keysOfHost, keysOfReplacedHosts } from './left-behind-keys.ts'
import { withPeerName } from './peer-port.ts'
import { isSelectedForRenewal, isOfNodes, isOld, type Renewal } from './renewal.ts'
import { isClientRevoked } from './revoked-clients.ts'
import { asRequested, fitOf, isSignedElsewhere, lacksNeeded, narrowedRequest } from './signed-certificates.ts'
import type { CaTarget, RemovedMember, StageTarget } from './state.ts'

/** What a run asks of the certificates. */
export interface ClusterPkiOptions {
  cluster: Cluster
  emit: Emit
  state: StoredState
  /** The certificates to renew although they are still valid. */
  renewal?: Renewal
  /** Also renews old certificates, if the cluster needs no repair. */
  renewsOld?: true
  caChange?: CaChange
  /** The member that this run adds. */
  joins?: string
  /** The member that this run removes. */
  leaves?: RemovedMember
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

/**
 * Decides which certificates one run issues. It remembers which existed at the start, so that those which the run
 * issues itself do not become due again. There are three lists:
 *
 * - `needed`: the certificates that are missing, wrong or to be renewed.
 * - `due`: all that the run issues. These are the needed ones, and those with exposed keys that can be signed at once.
 * - `outdated`: certificates of a signer that should be replaced, but that this run leaves alone.
 *
 * A key is exposed if a machine has it that must not. Keys that are left behind on a former host are one such case.
 *
 * `store` is `pki/`, the directory with the CAs and the certificates; each rotation of the CA starts a new generation.
 * A signer is an external CA that signs instead of our own. If a person must carry the requests to it (`isByHand`),
 * `hasAnswer` says whether the signed certificate has come back.
 */
export class DueCertificates {
  readonly #options: ClusterPkiOptions
  readonly #cluster: Cluster
  /** Serial numbers of the certificates that existed when the run began. */
  #before: ReadonlySet<string> | undefined
  /**
   * Whether this run renews old certificates. Decided by the first reading, so that restarts and repairs during the run
   * do not change it.
   */
  #renewsOld: boolean | undefined
  /** The CA key or the signer was unavailable, so this run skips the certificates that are not urgent. */
  #isPostponed = false

  constructor(options: ClusterPkiOptions) {
    this.#options = options
    this.#cluster = options.cluster
  }

  /** Notes the certificates that exist before the run. Only the first call counts. */
  begin(store: PkiStore | undefined): void {
    this.#before ??= new Set(store?.issued.map(({ serial }) => serial))
  }

  /** From now on, certificates that still work are not due. */
  postpone(): void {
    this.#isPostponed = true
  }

  get renewsOld(): boolean {
    return this.#renewsOld === true
  }

  /** Returns all certificates that this run issues. */
  due(store: PkiStore, observed: ObservedState, cluster = this.#cluster): NamedRequest[] {
    const needed = this.needed(store, observed, cluster)
    const labels = new Set(needed.map(requestLabel))
    const exposed = this.#withExposedKeys(store, observed, cluster).filter(
      (request) => !labels.has(requestLabel(request)) && this.#canSignAtOnce(store, request),
    )
    return [...needed, ...exposed]
  }

  /**
   * Returns the certificates that are missing, expired, revoked or selected for renewal, or do not match the inventory.
   * The option `renewal` selects one of two modes:
   *
   * - With `lastThird` (`maintain`), it renews old certificates, and applies no edits of the inventory.
   * - Otherwise it compares each certificate with the inventory. Of those that match, it takes the ones that `renewal`
   *   selects (`rotate-certs`), or without `renewal` the old ones, if this run renews them (`up`).
   */
  needed(store: PkiStore, observed: ObservedState, cluster = this.#cluster): NamedRequest[] {
    const { renewal, replacesRevoked, joins } = this.#options
    const hosts = new Map(reachedHosts(observed))
    // Addresses that a certificate may contain or lack, such as a floating one.
    const mayName = new Set(unsettledAddresses(cluster, hosts))
    const now = new Date(hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
    // What a joining host has is left from an earlier member.
    const installedSerials = new Set(
      [...hosts].flatMap(([name, host]) => (name === joins ? [] : heldSerials(cluster, host))),
    )
    // The user has asked for new certificates, whatever the age of the present ones.
    const isForcedRenewal = renewal !== undefined && renewal.withinDays === undefined && renewal.lastThird !== true
    // A host that lacks an admin certificate of its own can go on using the one that all hosts share.
    const canWait = ({ name, kind }: NamedRequest): boolean =>
      !isForcedRenewal &&
      isAdminName(name) &&
      store.leaf(name, kind) === undefined &&
      sharedAdminLeaf(store) !== undefined
    const requests = desiredRequests(cluster, store, observed).filter((request) => !canWait(request))
    const renewalContext = { before: this.#before ?? new Set<string>(), store, now }
    this.#renewsOld ??= this.#options.renewsOld === true && !needsRepair(cluster, observed)
    // The first mode: a certificate whose names or subject were edited in the inventory is renewed with those that it
    // has now.
    if (renewal?.lastThird === true)
      return requests.flatMap((request) => {
        const leaf = store.leaf(request.name, request.kind)
        if (isClientRevoked(store, request)) return []
        // Issue missing certificates of members and of the admin. Those of new clients are left to `up`.
        if (leaf === undefined) return store.canSign(request.kind) && !isUsersClient(request) ? [request] : []
        if (store.signing.isByHand && isSignedElsewhere(store, request))
          return store.hasAnswer(request) ? [request] : []
        if (!isSelectedForRenewal(renewal, { ...leaf, days: request.days }, renewalContext)) return []
        // Ignore what a signer has added to the certificate or changed in it, as that is no edit of the inventory.
        const present = asRequested(leaf)
        const ca = store.ca(store.generation, request.kind)
        const isEdited = leaf.adopted !== true && reissueReasons(present, { ...request, ca, mayName }).length > 0
        return [isEdited ? withCurrentIdentity(request, present.certificate) : request]
      })
    // The second mode.
    return requests.filter((request) => {
      const generation = store.generationFor(request)
      const ca = store.ca(generation, request.kind)
      if (isClientRevoked(store, request)) return false
      const leaf = store.leaf(request.name, request.kind)
      const isFromSigner = isSignedElsewhere(store, request)
      if (isFromSigner && this.#sparesSigner(store, request)) return false
      if (leaf === undefined) return store.canSign(request.kind, generation)
      // A certificate that was adopted from another tool stays until it is renewed, unless it lacks a needed name.
      const isWrong = isFromSigner
        ? this.#replacesSigned(store, request, fitOf(leaf, request, { ca, mayName }), areAllHealthy(cluster, observed))
        : leaf.adopted === true
          ? lacksNeeded(leaf.certificate, request)
          : reissueReasons(leaf, { ...request, ca, mayName }).length > 0
      if (isWrong) return store.canSign(request.kind, generation)
      // Replace a revoked certificate if no host has it installed. An installed one needs `replacesRevoked`.
      if (store.isRevoked(leaf.serial) && (replacesRevoked === true || !installedSerials.has(leaf.serial))) return true
      // Replace a certificate whose key a former host has. Only a renewal that the user has started does that here, as
      // it may have to wait for a person to sign.
      if (isForcedRenewal && store.records.leftBehind.includes(leaf.serial) && store.canSign(request.kind)) return true
      // Replace an expired certificate, unless its CA has expired too or lost its key. A renewal asks even without the
      // key: issuing then fails with the advice to run `rotate-certs --ca`, while skipping would look like success.
      if (leaf.certificate.notAfter <= now && ca.notAfter > now)
        return store.canSign(request.kind, generation) || renewal !== undefined
      // Skip certificates that a person must sign, as `--if-expiring` runs unattended.
      if (isFromSigner && store.signing.isByHand && renewal?.withinDays !== undefined) return false
      if (renewal !== undefined) return isSelectedForRenewal(renewal, { ...leaf, days: request.days }, renewalContext)
      const existedAtStart = this.#before?.has(leaf.serial) !== false
      return (
        existedAtStart &&
        ca.notAfter > now &&
        this.#mayRenew(store, request) &&
        isOld({ ...leaf, days: request.days }, store, now)
      )
    })
  }

  /** Returns the certificates that work, but whose keys are exposed: left behind, or admin keys that hosts share. */
  #withExposedKeys(store: PkiStore, observed: ObservedState, cluster: Cluster): NamedRequest[] {
    const leftBehind = new Set([...store.records.leftBehind, ...this.leftBehind(store, observed, cluster)])
    return desiredRequests(cluster, store, observed).filter(({ name, kind }) => {
      const leaf = store.leaf(name, kind)
      if (leaf === undefined) return isAdminName(name) && sharedAdminLeaf(store) !== undefined
      if (this.#before?.has(leaf.serial) === false) return false
      return leftBehind.has(leaf.serial) || (name === adminName && isControllerKeyOnHosts(cluster, store, observed))
    })
  }

  /** Returns the serial numbers of the certificates whose keys remain on a removed, replaced or copied host. */
  leftBehind(store: PkiStore, observed: ObservedState, cluster: Cluster): string[] {
    const { leaves, joins } = this.#options
    // The keys count only while `pki/` still lists the member. A repeated `member remove` only cleans the host up.
    const isLeaving =
      leaves !== undefined &&
      leaves.rejoins !== true &&
      isRemoved(leaves.id, observed) &&
      store.records.formed?.members?.some(({ name }) => name === leaves.name) !== false
    const existedAtStart = ({ serial }: IssuedLeaf): boolean => this.#before?.has(serial) !== false
    const ofRemoved = isLeaving ? keysOfHost(store, leaves.name).filter(existedAtStart) : []
    const ofCopied = joins === undefined ? [] : keysOfCopiedHost(cluster, store, observed, joins).filter(existedAtStart)
    return [...ofRemoved, ...ofCopied, ...keysOfReplacedHosts(cluster, store, observed, existedAtStart)].map(
      ({ serial }) => serial,
    )
  }

  /**
   * Whether a certificate can be issued now: without waiting for a person, and without a signer that may be unavailable
   * or may depend on this cluster.
   */
  #canSignAtOnce(store: PkiStore, request: NamedRequest): boolean {
    const ca = store.ca(store.generation, request.kind)
    if (this.#isPostponed || !store.canSign(request.kind) || ca.notAfter <= new Date()) return false
    if (!isSignedElsewhere(store, request)) return true
    const { signer, isByHand } = store.signing
    if (isByHand) return store.hasAnswer(request)
    return this.#options.isRecovery !== true && signer?.unusable === undefined && isSignerOf(signer, ca)
  }

  /** Whether `up` renews this certificate if it is old. It never waits for a person to sign one that still works. */
  #mayRenew(store: PkiStore, request: NamedRequest): boolean {
    const { kind } = request
    const { on: selectedNodes } = this.#options
    if (this.#renewsOld !== true || (selectedNodes !== undefined && !isOfNodes(request, selectedNodes))) return false
    if (!isSignedElsewhere(store, request)) return true
    const { signer, isByHand } = store.signing
    return !isByHand && signer?.unusable === undefined && isSignerOf(signer, store.ca(store.generation, kind))
  }

  /** Certificates of a signer that work, but differ from the inventory, and that this run does not replace. */
  outdated(store: PkiStore | undefined, observed: ObservedState): NamedRequest[] {
    const ca = store?.signerCa()?.certificate
    if (store === undefined || ca === undefined) return []
    const mayName = new Set(unsettledAddresses(this.#cluster, new Map(reachedHosts(observed))))
    const due = this.due(store, observed).map(requestLabel)
    const exposed = this.#withExposedKeys(store, observed, this.#cluster).map(requestLabel)
    return desiredRequests(this.#cluster, store, observed).filter((request) => {
      if (!isSignedElsewhere(store, request) || isClientRevoked(store, request) || due.includes(requestLabel(request)))
        return false
      if (exposed.includes(requestLabel(request))) return true
      const leaf = store.leaf(request.name, request.kind)
      return leaf !== undefined && fitOf(leaf, request, { ca, mayName }) === 'outdated'
    })
  }

  /**
   * Returns true if the signer must not be asked for this certificate. A recovery needs no client certificates, and a
   * rotation of the CA cannot ask the previous signer, as the inventory no longer names it.
   */
  #sparesSigner(store: PkiStore, { name, kind }: NamedRequest): boolean {
    const { isRecovery, caChange } = this.#options
    const isClient = isUsersClient({ name, kind })
    if (isRecovery === true && isClient) return true
    const isFormerSigner = caChange !== undefined && !isSignerOf(store.signing.signer, store.ca(store.generation, kind))
    return isFormerSigner && (isClient || store.leaf(name, kind) !== undefined)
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
}

/**
 * Whether an existing cluster has an unhealthy member. The run then renews no old certificates, so that it needs no
 * passphrase, signer or correct clock for them.
 */
function needsRepair(cluster: Cluster, observed: ObservedState): boolean {
  return (
    reachedHosts(observed).some(([, hostState]) => hostState.formed !== undefined) && !areAllHealthy(cluster, observed)
  )
}

/** The certificates that the inventory describes, with the names that their CAs allow. */
function desiredRequests(cluster: Cluster, store: PkiStore, observed: ObservedState): NamedRequest[] {
  return leafRequests(cluster, new Map(reachedHosts(observed)))
    .map((request) =>
      allowedRequest(withPeerName(request, cluster, store.peerName), store.ca(store.generation, request.kind)),
    )
    .map((request) => (isSignedElsewhere(store, request) ? narrowedRequest(request, cluster) : request))
}

/** Asks for the subject, the names and the kind of key that a certificate has now. */
function withCurrentIdentity(request: NamedRequest, { name, dnsNames, ipAddresses, key }: Certificate): NamedRequest {
  const { cn, ...subject } = name
  return { ...request, cn, subject, dnsNames, ipAddresses, key: key as NamedRequest['key'] }
}
