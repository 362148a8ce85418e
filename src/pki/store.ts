import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Signer } from '#inventory/model.ts'
import { authorityFor, kindsOf, leafKinds } from './authorities.ts'
import { openCaKey, type CaKeys, type Passphrase } from './ca-key.ts'
import type { KeyPair } from './ca.ts'
import { canonicalSerial, isSameCa, matchesKey, type Certificate } from './certificate.ts'
import { flawsInUse } from './checks/flaws-in-use.ts'
import type { Rejection } from './checks/verify-leaf.ts'
import { ClusterRecords } from './cluster-records.ts'
import { leavesOf, type Changed, type Contents, type StoredCa, type StoredLeaf } from './contents.ts'
import { crlFile, leafFiles, loadLeaf, stateFile } from './files.ts'
import { makeLeaf, type Leaf, type LeafKind, type LeafRequest } from './leaf.ts'
import { beginRotation, importCa, type NextCa } from './next-ca.ts'
import { reservedPeerName } from './peer-name.ts'
import { publish, type Files } from './publish.ts'
import { makeCrl } from './revocation/crl.ts'
import { readCrl } from './revocation/read-crl.ts'
import { withRevoked } from './revocation/revocations.ts'
import { importedTarget, nextGeneration, withIssuing, withTrusted } from './rotation.ts'
import { withoutRequests, type PendingRequest } from './signer/pending.ts'
import type { WantedLeaf } from './signer/request.ts'
import { Signing } from './signer/signing.ts'
import { leafKey, stateText, type IssuedLeaf, type PeerNameStage, type Revocation, type State } from './state.ts'

export type { StoredCa, StoredLeaf } from './contents.ts'
export type { NextCa } from './next-ca.ts'

/** The time of a CRL, and the time by which the next one is due. */
export interface CrlTimes {
  thisUpdate: Date
  nextUpdate: Date
}

/**
 * The certificates of one cluster, and other facts to keep about it. Reads come from memory. Each change first
 * publishes a new revision, and two processes cannot publish the same one. So no lock is needed, and no process can
 * lose the changes of another.
 */
export class PkiStore {
  readonly folder: string
  /** Gets the certificates of a CA that keeps its key. */
  readonly signing: Signing
  readonly records: ClusterRecords = new ClusterRecords(
    () => this.#contents.state,
    (change) => this.#changeState(change),
  )
  #contents: Contents
  readonly #passphrase: Passphrase | undefined
  #queue: Promise<unknown> = Promise.resolve()

  constructor(folder: string, contents: Contents, passphrase?: Passphrase, signer?: Signer) {
    this.folder = folder
    this.#contents = contents
    this.#passphrase = passphrase
    this.signing = new Signing(signer, {
      folder,
      contents: () => this.#contents,
      change: (change) => this.#change(async (present) => change(present)),
    })
  }

  get revision(): number {
    return this.#contents.state.revision
  }

  /** The generation of the CA that signs certificates. */
  get generation(): number {
    return this.#contents.state.ca.issues
  }

  /** The generations that hosts must trust. During a CA rotation, the next one is the last. */
  get trusted(): readonly number[] {
    return this.#contents.state.ca.trusted
  }

  /** The CA to which a rotation leads, regardless of which CA signs now. It is undefined outside a rotation. */
  get next(): number | undefined {
    return nextGeneration(this.#contents.state)
  }

  /** The imported CA that a rotation could lead to. */
  get importedTarget(): number | undefined {
    return importedTarget(this.#contents.state)
  }

  /** Every CA of this cluster, the oldest first. */
  get authorities(): readonly StoredCa[] {
    return this.#contents.authorities
  }

  get peerName(): PeerNameStage | undefined {
    return this.#contents.state.peerName
  }

  /** Every certificate that was issued, the oldest first. */
  get issued(): readonly IssuedLeaf[] {
    return this.#contents.state.leaves
  }

  get revoked(): readonly Revocation[] {
    return this.#contents.state.revoked
  }

  /** Throws if the CA key is missing or the passphrase is wrong. */
  async proveKey(): Promise<void> {
    const generation = this.canIssue ? this.generation : (this.next ?? this.generation)
    for (const ca of this.authorities) if (ca.generation === generation && ca.isSigner !== true) await this.#issuer(ca)
  }

  /** Whether the CAs that sign certificates have their keys. A CA that was adopted without it is only trusted. */
  get canIssue(): boolean {
    return leafKinds.every((kind) => this.canSign(kind))
  }

  canSign(kind: LeafKind): boolean {
    return this.#authority(this.generation, kind).hasNoKey !== true
  }

  /** The CA that signs this kind of certificate. Most clusters have one for all kinds. */
  ca(generation = this.generation, kind: LeafKind = 'client'): Certificate {
    return this.#authority(generation, kind).certificate
  }

  /** The CA of this generation that keeps its key. Most clusters have none. */
  signerCa(generation = this.generation): StoredCa | undefined {
    return this.authorities.find((ca) => ca.generation === generation && ca.isSigner === true)
  }

  /** Our own CA of this generation, which signs the revocation list. */
  mainCa(generation = this.generation): Certificate {
    return this.#authority(generation).certificate
  }

  /** Whether the CA that signs certificates has signed any. Until then, it can be replaced without a rotation. */
  get isUsed(): boolean {
    return this.issued.some(({ ca }) => ca === this.generation)
  }

  /**
   * The flaws of the store's CAs and certificates that the members accept now, although other releases of etcd or some
   * clients reject them.
   */
  get flaws(): Rejection[] {
    return flawsInUse(this.#contents)
  }

  /** The CAs of a generation that sign certificates. */
  cas(generation = this.generation): Certificate[] {
    return this.authorities
      .filter((ca) => ca.generation === generation && kindsOf(this.authorities, ca).length > 0)
      .map(({ certificate }) => certificate)
  }

  /** Of those, the one that expires first. */
  expiringCa(generation = this.generation): Certificate {
    return this.cas(generation).reduce((first, ca) => (ca.notAfter < first.notAfter ? ca : first))
  }

  /**
   * The CAs whose certificates of each kind are trusted: clients need those of `server`. During a CA rotation, these
   * are the present and the next one.
   */
  trust(): Record<LeafKind, Certificate[]> {
    const of = (kind: LeafKind): Certificate[] => {
      const all = this.trusted.map((generation) => this.ca(generation, kind))
      return [...new Map(all.map((ca) => [ca.fingerprint, ca])).values()]
    }
    return { server: of('server'), peer: of('peer'), client: of('client') }
  }

  /** The CAs that clients get. Clients with OpenSSL accept an issuing CA only together with its root. */
  clientTrust(): Certificate[] {
    const all = [
      ...this.trust().server,
      ...this.trusted.flatMap((generation) => this.signerCa(generation)?.chain ?? []),
    ]
    return [...new Map(all.map((ca) => [ca.fingerprint, ca])).values()]
  }

  /** Whether this is one of the CAs of the cluster, or above its signer. */
  knowsCa(other: Certificate): boolean {
    return this.authorities.some(({ certificate, chain = [] }) =>
      [certificate, ...chain].some((ca) => isSameCa(ca, other)),
    )
  }

  /** The newest certificate that this CA has signed; undefined if the CA is not trusted. */
  leaf(name: string, kind: LeafKind, ca = this.generation): StoredLeaf | undefined {
    return this.#contents.leaves.get(leafKey({ ca, kind, name }))
  }

  /** Returns true if this store issued the certificate. An unknown one of our CA is from a newer copy of the store. */
  knows(serial: string): boolean {
    return this.#contents.state.leaves.some((leaf) => leaf.serial === canonicalSerial(serial))
  }

  isRevoked(serial: string): boolean {
    return this.revoked.some((each) => each.serial === canonicalSerial(serial))
  }

  /** Reads a certificate of any age from the disk. */
  load(leaf: IssuedLeaf): StoredLeaf {
    return { ...leaf, ...loadLeaf(this.folder, leaf) }
  }

  /** The CRL in DER. It changes only with a revocation or a renewal. */
  crl(): Uint8Array {
    return this.#contents.crl
  }

  /** A CRL without this time is due at once. */
  get crlNextUpdate(): Date {
    return readCrl(this.#contents.crl).nextUpdate ?? new Date(0)
  }

  /** Whether a person has brought the answer for this certificate, which `issue` would use. */
  hasAnswer(request: WantedLeaf): boolean {
    const ca = this.signerCa()
    return ca !== undefined && this.signing.hasAnswer(request, ca)
  }

  /** Gets the answers of a signer for these certificates, and keeps them for `issue`. Does nothing for our own CA. */
  async signAhead(requests: readonly WantedLeaf[]): Promise<void> {
    const ca = this.signerCa()
    if (ca !== undefined)
      await this.signing.prepare(
        requests.filter(({ kind }) => ca.kinds?.includes(kind)),
        ca,
      )
  }

  /** Issues all requested certificates or none, with the CA's key or through its signer. Older ones stay stored. */
  async issue(
    requests: readonly (LeafRequest & { name: string })[],
    ca = this.generation,
  ): Promise<(StoredLeaf & Leaf)[]> {
    if (!this.trusted.includes(ca)) {
      throw new DeployError({ message: `the CA of generation ${ca} cannot sign certificates: hosts do not trust it` })
    }
    const reserved = reservedPeerName(this.#contents.state.cluster)
    if (requests.some(({ kind, cn }) => kind !== 'peer' && cn === reserved))
      throw usageError(
        `the common name ${reserved} is reserved for the connections between members`,
        'choose another one',
      )
    const made: { request: (typeof requests)[number]; leaf: Leaf & Pick<IssuedLeaf, 'requested'> }[] = []
    const answered: PendingRequest[] = []
    for (const [authority, own] of Map.groupBy(requests, ({ kind }) => this.#authority(ca, kind))) {
      if (authority.isSigner === true) {
        for (const { wanted, settles, certificate, key, requested } of await this.signing.sign(own, authority)) {
          made.push({ request: wanted, leaf: { certificate, key, requested, clamped: false } })
          answered.push(...settles)
        }
        continue
      }
      const issuer = await this.#issuer(authority)
      made.push(
        ...(await Promise.all(own.map(async (request) => ({ request, leaf: await makeLeaf(issuer, request) })))),
      )
    }
    return this.#change(async (contents) => {
      const revision = contents.state.revision + 1
      const leaves = made.map(({ request: { name, kind }, leaf }) => {
        return { ...leaf, name, kind, ca, revision, serial: leaf.certificate.serial }
      })
      const files = Object.fromEntries(leaves.flatMap((leaf) => Object.entries(leafFiles(leaf, leaf))))
      const entries = leaves.map(({ name, kind, serial, requested }) => ({
        name,
        kind,
        ca,
        revision,
        serial,
        ...(requested && { requested }),
      }))
      const state = { ...withoutRequests(contents.state, answered), leaves: [...contents.state.leaves, ...entries] }
      const newest = new Map<string, StoredLeaf>([
        ...contents.leaves,
        ...leaves.map((leaf) => [leafKey(leaf), leaf] as const),
      ])
      return { contents: { ...contents, state, leaves: newest }, files, result: leaves }
    })
  }

  /**
   * Starts a CA rotation: hosts must trust the next CA too, while the present one still signs certificates. Returns the
   * generation of the next CA, also if a rotation is already in progress.
   */
  async beginCa(request: NextCa): Promise<number> {
    return this.#change((contents) => beginRotation(contents, request, this.#keys(), this.signing.signer))
  }

  /** A whole rotation in one revision. No host may have a certificate of the present CA. */
  async replaceUnusedCa(request: NextCa): Promise<void> {
    await this.#change(async (contents) => {
      const begun = await beginRotation(contents, request, this.#keys(), this.signing.signer)
      const ca = { issues: begun.result, trusted: [begun.result] }
      return { ...begun, contents: begun.contents && { ...begun.contents, state: { ...begun.contents.state, ca } } }
    })
  }

  /** From now on, this CA signs certificates. Hosts must trust it already. */
  async issueFrom(generation: number): Promise<void> {
    await this.#changeState((state) => withIssuing(state, generation))
  }

  /** From now on, hosts must trust only these CAs, among them the one that signs certificates. */
  async trustOnly(generations: readonly number[]): Promise<void> {
    await this.#changeState((state) => withTrusted(state, generations))
  }

  async setPeerName(peerName: PeerNameStage): Promise<void> {
    await this.#changeState((state) => (state.peerName === peerName ? undefined : { ...state, peerName }))
  }

  /** Imports the CA of another tool as the target of a rotation. Returns its generation. */
  async importCa(ca: KeyPair): Promise<number> {
    return this.#change((contents) => importCa(contents, ca, this.#keys()))
  }

  /** Publishes a new CRL. Returns false if everything was revoked before. */
  async revoke(revocations: readonly Revocation[], times: CrlTimes): Promise<boolean> {
    return this.#change(async (contents) => {
      const state = withRevoked(contents.state, revocations)
      if (state === undefined) return { contents: undefined, files: {}, result: false }
      return { ...(await this.#signedCrl(contents, state, times)), result: true }
    })
  }

  /** Publishes the same revocations with a later expiry. */
  async renewCrl(times: CrlTimes): Promise<void> {
    await this.#change(async (contents) => ({
      ...(await this.#signedCrl(contents, contents.state, times)),
      result: undefined,
    }))
  }

  #authority(generation: number, kind?: LeafKind): StoredCa {
    const authority = authorityFor(this.authorities, generation, kind)
    if (authority) return authority
    throw new DeployError({ message: `${this.folder} has no CA of generation ${generation}` })
  }

  async #issuer(ca: StoredCa): Promise<KeyPair> {
    const { certificate, hasNoKey } = ca
    if (hasNoKey === true)
      throw refusedError({
        message: `no certificate can be issued: the key of the CA "${certificate.subject}" is lost`,
        next: `replace the CA without downtime: ${suggest`rotate-certs --ca`}`,
      })
    const key = await openCaKey(this.#keys(), ca)
    if (matchesKey(certificate, key)) return { certificate, key }
    throw new DeployError({
      message: `the key of the CA "${certificate.subject}" in ${this.folder} belongs to another certificate`,
    })
  }

  #keys(): CaKeys {
    return { folder: this.folder, places: this.authorities, passphrase: this.#passphrase }
  }

  /**
   * Signs the revocation list with the issuing CA, or with the next CA if the issuing one's key is lost. Either works,
   * as etcd checks only the serials. The store's revision is the number of the list.
   */
  async #signedCrl(contents: Contents, state: State, times: CrlTimes): Promise<Omit<Changed<never>, 'result'>> {
    const number = state.revision + 1
    const revoked = state.revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
    const signer = this.canIssue ? state.ca.issues : (this.next ?? state.ca.issues)
    const crl = await makeCrl(await this.#issuer(this.#authority(signer)), { ...times, revoked, number })
    return { contents: { ...contents, crl, state: { ...state, crl: number } }, files: { [crlFile]: crl } }
  }

  async #changeState(change: (state: State) => State | undefined): Promise<void> {
    await this.#change(async (contents) => {
      const state = change(contents.state)
      return { contents: state && { ...contents, state }, files: {}, result: undefined }
    })
  }

  /** Runs changes one after another. If `contents` is undefined, there is nothing to write. */
  async #change<T>(change: (contents: Contents) => Promise<Changed<T>>): Promise<T> {
    const turn = this.#queue.then(async () => {
      const { contents, files, result } = await change(this.#contents)
      if (contents) this.#contents = await this.#publish(contents, files)
      return result
    })
    this.#queue = turn.catch(() => undefined)
    return turn
  }

  async #publish(contents: Contents, files: Files): Promise<Contents> {
    const state = { ...contents.state, revision: this.revision + 1 }
    const leaves = leavesOf(this.folder, state, contents.leaves)
    const published = await publish(this.folder, String(state.revision), { ...files, [stateFile]: stateText(state) })
    if (published === 'published') return { ...contents, state, leaves }
    throw new DeployError({
      message: `another run has changed ${this.folder} since this one read it`,
      next: 'run the same command again',
    })
  }
}
