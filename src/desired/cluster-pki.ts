import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { task } from '#engine/task.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { recordCertificateAtClient } from '#pki/certificate-at-client.ts'
import { library } from '#pki/encoding/x509.ts'
import type { IssueTimes } from '#pki/leaf.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { isInLastThird } from '#pki/reissue.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { differsFromChain, differsFromSigner } from '#pki/signer/differs.ts'
import type { PeerNameStage } from '#pki/state.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { refuseForbidden } from './ca-limits.ts'
import { leafRequests, type NamedRequest } from './certificate-requests.ts'
import { DueCertificates, type ClusterPkiOptions } from './due-certificates.ts'
import type { BootstrapState, ClusterIdAndToken } from './formation.ts'
import { hostsClockMs, issueTimes, refuseClockBefore, refuseWrongClock } from './issue-times.ts'
import { listedRevocations } from './listed-revocations.ts'
import { refuseUnsignable } from './lost-ca-key.ts'
import { needsPeerName } from './peer-port.ts'
import { isListExpiring, isListOld, isTooShort } from './renewal.ts'
import { isSignedElsewhere } from './signed-certificates.ts'
import { unwantedKeys } from './unused-keys.ts'

/**
 * Manages `pki/`, the directory with the CA and the certificates of one cluster, during a run: issues certificates, and
 * keeps the revocation list ("the list") current. `write` does the work, and `toBeMade` previews it.
 *
 * A certificate is needed if it is missing, wrong or to be renewed. The due ones are those, and the ones that still
 * work but whose key another machine has. A signer is an external CA (`tls.signer`) that signs instead of our own.
 */
export class ClusterPki {
  readonly #options: ClusterPkiOptions
  readonly #cluster: Cluster
  /** Decides which certificates are needed and due. */
  readonly certificates: DueCertificates
  #store: Promise<PkiStore | undefined> | undefined
  #listExpiryAtStart: number | undefined
  /** A member was not healthy when the run began. */
  #isRepair: boolean | undefined

  constructor(options: ClusterPkiOptions) {
    this.#options = options
    this.#cluster = options.cluster
    this.certificates = new DueCertificates(options)
  }

  /** Opens `pki/`, and notes its state before the run. Returns undefined if it does not exist yet. */
  async open(): Promise<PkiStore | undefined> {
    this.#store ??= this.#options.state.openPkiToSign()
    const store = await this.#store
    // The X.509 library is slow to load, so start that now if new certificates are certain: for a new `pki/`, or for a
    // renewal that does not depend on their expiry.
    const { renewal } = this.#options
    const willIssue = store === undefined || (renewal !== undefined && renewal.withinDays === undefined)
    if (willIssue) void library().catch(() => {})
    this.certificates.begin(store)
    this.#listExpiryAtStart ??= store?.crlNextUpdate.getTime()
    return store
  }

  /** Gets the due certificates from a signer early, so that an operation does not fail or pause for them halfway. */
  async signAhead(store: PkiStore, observed: ObservedState): Promise<void> {
    if ((await this.withSigner(store, observed)).signerCa() === undefined) return
    const due = this.certificates.needed(store, observed).filter((request) => isSignedElsewhere(store, request))
    if (due.length === 0) return
    const times = issueTimes(observed, Date.now(), shortest(due))
    await this.#task(signing, () => store.signAhead(due.map((request) => ({ ...request, ...times }))))
  }

  /**
   * Returns the store after replacing a CA that differs from `tls.signer` but has signed nothing yet, and so needs no
   * rotation. Such a CA is left by a first attempt with a wrong signer, or by a cluster that had no TLS.
   */
  async withSigner(store: PkiStore, observed: ObservedState): Promise<PkiStore> {
    const { mode, key, subject, caYears: years, leafDays } = this.#cluster.tls
    const isReplaceable = mode !== 'off' && this.#options.caChange === undefined && !store.isUsed
    // `store.next` is set during a rotation of the CA.
    if (!isReplaceable || store.next !== undefined || !(differsFromSigner(store) || differsFromChain(store)))
      return store
    const { notBefore } = issueTimes(observed, Date.now(), leafDays)
    await store.replaceUnusedCa({ from: 'new', key, subject, years, notBefore })
    return store
  }

  /** Returns the needed certificates. Throws if they cannot be signed, or if the members would reject them. */
  issuable(store: PkiStore, observed: ObservedState, cluster = this.#cluster): NamedRequest[] {
    refuseUnsignable(cluster, store, observed, this.#options.on)
    const needed = this.certificates.needed(store, observed, cluster)
    refuseRejected(store, needed, observed)
    return needed
  }

  /** Whether the run ends with the revocation of certificates that no member uses. */
  hasUnusedKeys(store: PkiStore, observed: ObservedState): boolean {
    const { unused } = unwantedKeys(this.#cluster, store, observed)
    return this.#options.on === undefined && store.canSignCrl && unused.length > 0
  }

  /** Whether the run must sign a new revocation list: `tls.revoked` has new serials, or the list is to be renewed. */
  listIsDue(store: PkiStore): boolean {
    return listedRevocations(this.#cluster, store).length > 0 || this.#renewsList(store)
  }

  /** Whether this run renews the list. A renewal of all certificates includes it, as it expires at the same time. */
  #renewsList(store: PkiStore): boolean {
    const { renewal, on: selectedNodes } = this.#options
    // This run has signed a new list already.
    if (this.#listExpiryAtStart !== store.crlNextUpdate.getTime()) return false
    if (renewal !== undefined) return isListExpiring(renewal, store, this.#cluster)
    return (
      this.certificates.renewsOld &&
      selectedNodes === undefined &&
      this.#cluster.tls.mode !== 'off' &&
      isListOld(store, this.#cluster)
    )
  }

  /**
   * etcd applies no roles at its peer port, so a client with a certificate of our CA could bypass them there. To
   * prevent that, peer certificates get a reserved common name (`issued`), and the port admits only that name
   * (`required`). A new cluster with roles starts at `required`. Any other, also a restored one, keeps the stage that
   * `pki/` has.
   */
  peerName(store: PkiStore | undefined, formation: Pick<BootstrapState, 'kind'>): PeerNameStage | undefined {
    const isNew = formation.kind === 'bootstrap' && (store === undefined || this.#options.isFirstUp === true)
    const admitsOnlyMembers = isNew && this.#cluster.auth !== undefined && needsPeerName(this.#cluster, store)
    return admitsOnlyMembers ? 'required' : store?.peerName
  }

  /** Describes what `write` would create. */
  async toBeMade(store: PkiStore | undefined, observed: ObservedState): Promise<string[]> {
    if (store === undefined) {
      const all = leafRequests(this.#cluster, new Map(reachedHosts(observed)))
      return [
        makingCa,
        ...(all.length === 0 ? [] : [issuing(all)]),
        ...(listedRevocations(this.#cluster, store).length === 0 ? [] : [revoking]),
      ]
    }
    this.issuable(store, observed)
    const due = this.certificates.due(store, observed)
    const replaces = due.some((each) => !isUsersClient(each) && store.leaf(each.name, each.kind) !== undefined)
    const revokesAtEnd = (replaces && this.#options.on === undefined) || this.hasUnusedKeys(store, observed)
    const revocationTasks = listedRevocations(this.#cluster, store).length === 0 ? [] : [revoking]
    const listTasks = revocationTasks.length === 0 && this.#renewsList(store) ? [renewingList] : revocationTasks
    return [...(due.length === 0 ? [] : [issuing(due)]), ...listTasks, ...(revokesAtEnd ? [revokingUnused] : [])]
  }

  /**
   * Writes the CA, the certificates and the ID of a bootstrapped cluster to `pki/`, before any host changes. `opened`
   * is the result of `open`. `formation` says whether the cluster must be bootstrapped, or exists already (`formed`).
   */
  async write(
    opened: PkiStore | undefined,
    observed: ObservedState,
    formation: BootstrapState,
    cluster = this.#cluster,
  ): Promise<PkiStore> {
    const { leafDays, mode } = this.#cluster.tls
    if (opened === undefined && mode !== 'off') refuseWrongClock(observed, leafDays)
    // The ID of a new cluster is recorded only after its members have started, so check now that this will work.
    if (opened !== undefined && formation.kind === 'bootstrap')
      refuseUnwritablePki(opened.folder, 'the ID of the cluster')
    const store = opened ?? (await this.#task(makingCa, () => this.#create(issueTimes(observed, Date.now(), leafDays))))
    this.#store = Promise.resolve(await this.withSigner(store, observed))
    const peerName = this.peerName(opened, formation)
    if (peerName !== undefined) await store.setPeerName(peerName)
    const needed = this.issuable(store, observed, cluster)
    const leftBehind = this.certificates.leftBehind(store, observed, cluster)
    // A removed or replaced host may still have valid keys. Record their certificates as left behind, so that later
    // commands know that they must be replaced. That is unnecessary for a new cluster after `down` has cleaned up all
    // hosts of the previous one: `ended`, the list of its members that may still run, is then empty.
    const areFormerHostsClean =
      formation.kind === 'bootstrap' && this.#options.isRecovery !== true && store.records.ended.length === 0
    if (!areFormerHostsClean && leftBehind.length > 0) await store.records.rememberLeftBehind(leftBehind)
    this.#isRepair ??= formation.kind === 'formed' && !areAllHealthy(cluster, observed)
    const due = await this.#withoutPostponed(store, observed, {
      needed,
      due: this.certificates.due(store, observed, cluster),
    })
    if (due.length > 0) {
      const times = issueTimes(observed, Date.now(), shortest(due))
      const stillAtClients = this.#recordCopiesAtClients(
        store,
        due,
        new Date(hostsClockMs(observed, Date.now(), leafDays)),
      )
      await this.#task(issuing(due), () => store.issue(due.map((request) => ({ ...request, ...times }))))
      for (const leaf of stillAtClients) warnOfUndelivered(this.#options.emit, leaf)
    }
    const toRevoke = listedRevocations(this.#cluster, store)
    if (toRevoke.length > 0)
      await this.#task(revoking, () => store.revoke(toRevoke, crlTimes(this.#cluster, new Date())))
    if (opened !== undefined && this.listIsDue(store))
      await this.#task(renewingList, () => store.renewCrl(crlTimes(this.#cluster, new Date())))
    const unremembered = this.unremembered(store, observed, formation)
    if (unremembered !== undefined) await store.records.rememberFormed({ ...unremembered, formedAt: new Date() })
    return store
  }

  /**
   * Unless the inventory sets `deliver` for a client, the user must copy a renewed certificate to it, and it keeps
   * using the old one until then. Records and returns these old certificates, so that `status` reports their expiry.
   * Runs before the renewal: if the run were killed after it, no later run could tell which ones they were.
   */
  #recordCopiesAtClients(store: PkiStore, due: readonly NamedRequest[], now: Date): StoredLeaf[] {
    const { deliveries = [] } = this.#cluster
    return due.flatMap(({ name, kind, days }) => {
      const isCopiedByUser = isUsersClient({ name, kind }) && !deliveries.some(({ client }) => client === name)
      const leaf = isCopiedByUser ? store.leaf(name, kind) : undefined
      if (leaf === undefined) return []
      const isRenewal =
        this.#options.renewal !== undefined ||
        isInLastThird(leaf.certificate, now) ||
        isTooShort({ ...leaf, days }, store)
      if (!isRenewal) return []
      refuseUnwritablePki(store.folder, 'certificates')
      return [recordCertificateAtClient(store, leaf)]
    })
  }

  /**
   * Returns the certificates to issue now. Those that are due but not needed can always wait, and during a repair those
   * of clients can too. If all can wait and signing fails, for example for lack of a passphrase, this prints a warning
   * and returns none, so that the run continues.
   */
  async #withoutPostponed(
    store: PkiStore,
    observed: ObservedState,
    { needed, due }: { needed: NamedRequest[]; due: NamedRequest[] },
  ): Promise<NamedRequest[]> {
    const { renewal, caChange, emit } = this.#options
    const clientsCanWait = this.#isRepair === true && renewal === undefined && caChange === undefined
    const canWait = needed.every((request) => clientsCanWait && isUsersClient(request))
    if (due.length === 0 || !canWait) return due
    try {
      refuseRejected(store, due, observed)
      refuseUnwritablePki(store.folder, 'certificates')
      await store.proveKey()
      const times = issueTimes(observed, Date.now(), shortest(due))
      await store.signAhead(due.map((request) => ({ ...request, ...times })))
      return due
    } catch (error) {
      if (!(error instanceof DeployError)) throw error
      this.certificates.postpone()
      const names = new Set(due.map(({ name }) => name))
      const message = `no certificate is issued for ${[...names].join(', ')}: ${error.message}`
      emit({ type: 'warning', message, next: [...error.next, `then issue it: ${suggest`up`}`] })
      return []
    }
  }

  /**
   * Returns the cluster ID that `pki/` has yet to record although all hosts have it, as after a run that was killed.
   */
  unremembered(
    store: PkiStore | undefined,
    observed: ObservedState,
    formation: BootstrapState,
  ): ClusterIdAndToken | undefined {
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

/** Refuses certificates that the members would reject, because of the CA's limits or a wrong clock. */
function refuseRejected(store: PkiStore, requests: readonly NamedRequest[], observed: ObservedState): void {
  if (requests.length === 0) return
  refuseForbidden(requests, (kind) => store.ca(store.generation, kind))
  refuseWrongClock(observed, shortest(requests))
  for (const ca of store.cas()) refuseClockBefore(ca, observed, Date.now())
}

function warnOfUndelivered(emit: Emit, { name, certificate }: StoredLeaf): void {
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

const makingCa = 'make the CA'
const signing = 'get the certificates of the signer'
const renewingList = 'renew the revocation list'
export const revokingUnused = 'revoke the certificates of members and admins that no host uses any more'
const revoking = 'revoke the certificates in tls.revoked'

function issuing({ length }: readonly NamedRequest[]): string {
  return `issue ${length} certificate${length === 1 ? '' : 's'}`
}

/** Returns the validity of the certificate that expires first. */
function shortest(due: readonly NamedRequest[]): number {
  return Math.min(...due.map(({ days }) => days))
}
