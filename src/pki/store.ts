import { dirname } from 'node:path'

import { DeployError, refusedError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import type { Signer } from '#inventory/model.ts'
import { changeCaPassphrase, hasUnencryptedCaKey, openCaKey, type CaKeys, type Passphrase } from './ca-key.ts'
import type { KeyPair } from './ca.ts'
import { matchesKey } from './certificate.ts'
import { ClusterRecords } from './cluster-records.ts'
import { leavesOf, type Changed, type Contents, type StoredCa, type StoredLeaf } from './contents.ts'
import { crlFile, stateFile } from './files.ts'
import { refuseReservedName, withLeaves, type MadeLeaf } from './issue.ts'
import { makeLeaf, type Leaf, type LeafRequest } from './leaf.ts'
import { beginRotation, importCa, type NextCa } from './next-ca.ts'
import { publish, type PkiFiles } from './publish.ts'
import { PkiReader } from './reader.ts'
import { makeCrl } from './revocation/crl.ts'
import { neededEntries, withRetiredCas, withRetrustedCas } from './revocation/entries.ts'
import { withRevoked } from './revocation/revocations.ts'
import { withIssuing, withTrusted } from './rotation.ts'
import type { PendingRequest } from './signer/pending.ts'
import type { WantedLeaf } from './signer/request.ts'
import { Signing } from './signer/signing.ts'
import { stateText, type IssuedLeaf, type PeerNameStage, type Revocation, type State } from './state.ts'

export type { StoredCa, StoredLeaf } from './contents.ts'
export type { NextCa } from './next-ca.ts'

/** The time of a CRL, and the time by which the next one is due. */
export interface CrlTimes {
  thisUpdate: Date
  nextUpdate: Date
  /** The earliest clock of the hosts, if they were read. It proves that certificates have expired. */
  hostsTime?: Date | undefined
}

/**
 * Changes one cluster's CAs, certificates and revocations in the directory `pki/`. Each change is published as a new
 * revision, a numbered subdirectory. Two processes cannot publish the same number, so none can overwrite the changes of
 * another, and no lock is needed. A generation is the number of a CA: each CA rotation leads to the next one.
 */
export class PkiStore extends PkiReader {
  /** Gets certificates from a signer: an external CA that signs requests, and does not share its key. */
  readonly signing: Signing
  /** Other facts about the cluster that `pki/` keeps, such as its ID and its members. */
  readonly records: ClusterRecords = new ClusterRecords(
    () => this.contents.state,
    (change) => this.#changeState(change),
  )
  readonly #passphrase: Passphrase | undefined
  #queue: Promise<unknown> = Promise.resolve()

  constructor(folder: string, contents: Contents, passphrase?: Passphrase, signer?: Signer) {
    super(folder, contents)
    this.#passphrase = passphrase
    this.signing = new Signing(signer, {
      folder,
      contents: () => this.contents,
      change: (change) => this.#change(async (present) => change(present)),
    })
  }

  /**
   * Opens the CA keys of the generation that signs the CRL, unless they are known to be lost. Throws if one is missing,
   * or if the passphrase is wrong.
   */
  async proveKey(): Promise<void> {
    const { generation } = this.crlSigner
    for (const ca of this.authorities)
      if (ca.generation === generation && ca.isSigner !== true && ca.hasNoKey !== true) await this.#issuer(ca)
  }

  get hasUnencryptedKey(): boolean {
    return hasUnencryptedCaKey(this.#keys())
  }

  /** Gives all CA keys the passphrase of this store instead of `old`. Returns false if they have it already. */
  changePassphrase(old: Secret): Promise<boolean> {
    const trusted = this.authorities.filter(({ generation }) => this.trusted.includes(generation))
    return changeCaPassphrase(this.#keys(), old, trusted)
  }

  /** Whether an external signer has already signed this certificate, so that `issue` would use its stored answer. */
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
    generation = this.#generationOf(requests),
  ): Promise<(StoredLeaf & Leaf)[]> {
    if (!this.trusted.includes(generation)) {
      throw new DeployError({
        message: `the CA of generation ${generation} cannot sign certificates: hosts do not trust it`,
      })
    }
    refuseReservedName(this.contents.state.cluster, requests)
    const made: MadeLeaf[] = []
    const answered: PendingRequest[] = []
    for (const [authority, authorityRequests] of Map.groupBy(requests, ({ kind }) =>
      this.authority(generation, kind),
    )) {
      if (authority.isSigner === true) {
        for (const { wanted, settles: fulfilledRequests, certificate, key, requested } of await this.signing.sign(
          authorityRequests,
          authority,
        )) {
          // `clamped` marks a certificate whose lifetime we have cut to that of its CA. A signer decides that itself.
          made.push({ request: wanted, leaf: { certificate, key, requested, clamped: false } })
          answered.push(...fulfilledRequests)
        }
        continue
      }
      const issuer = await this.#issuer(authority)
      made.push(
        ...(await Promise.all(
          authorityRequests.map(async (request) => ({ request, leaf: await makeLeaf(issuer, request) })),
        )),
      )
    }
    return this.#change(async (contents) => withLeaves(contents, { ca: generation, made, answered }))
  }

  /**
   * Starts a CA rotation: hosts must trust the next CA too, while the present one still signs certificates. Returns the
   * generation of the next CA, also if a rotation is already in progress.
   */
  async beginCa(request: NextCa): Promise<number> {
    return this.#change((contents) => beginRotation(contents, request, this.#keys(), this.signing.signer))
  }

  /**
   * Replaces the CA in one revision, without the stages of a rotation. No host may have a certificate of the present
   * CA.
   */
  async replaceUnusedCa(request: NextCa): Promise<void> {
    await this.#change(async (contents) => {
      const rotation = await beginRotation(contents, request, this.#keys(), this.signing.signer)
      const generations = { issues: rotation.result, trusted: [rotation.result] }
      return {
        ...rotation,
        contents: rotation.contents && { ...rotation.contents, state: { ...rotation.contents.state, ca: generations } },
      }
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

  /** Call it once no running member trusts a former CA. The next CRL then omits the revocations of those CAs. */
  async retireFormerCas(): Promise<void> {
    await this.#changeState(withRetiredCas)
  }

  /**
   * Records how far the cluster has come in reserving a common name for its peer certificates: `issued` means that new
   * ones get the name, and `required` that members admit no other.
   */
  async setPeerName(peerName: PeerNameStage): Promise<void> {
    await this.#changeState((state) => (state.peerName === peerName ? undefined : { ...state, peerName }))
  }

  /** Imports the CA of another tool as the target of a rotation. Returns its generation. */
  async importCa(keyPair: KeyPair): Promise<number> {
    return this.#change((contents) => importCa(contents, keyPair, this.#keys()))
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

  /**
   * The generation that signs these requests. Normally that is the issuing one, but if its key is lost, clients may get
   * the next one. One call of `issue` uses a single generation, so if the requests differ, the issuing one is used.
   */
  #generationOf(requests: readonly Pick<IssuedLeaf, 'name' | 'kind'>[]): number {
    const [first = this.generation, second] = new Set(requests.map((request) => this.generationFor(request)))
    return second === undefined ? first : this.generation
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

  /** Signs a new CRL, numbered by the store's revision. Any CA may sign it, as etcd checks only the serials. */
  async #signedCrl(
    contents: Contents,
    nextState: State,
    { hostsTime, ...times }: CrlTimes,
  ): Promise<Omit<Changed<never>, 'result'>> {
    const state = { ...nextState, ...(hostsTime && { hostsTime: hostsTime.toISOString() }) }
    const number = state.revision + 1
    const entries = neededEntries(this.folder, contents, state, times.thisUpdate)
    const revoked = entries.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
    const crl = await makeCrl(await this.#issuer(this.crlSigner), { ...times, revoked, number })
    return { contents: { ...contents, crl, state: { ...state, crl: number } }, files: { [crlFile]: crl } }
  }

  async #changeState(change: (state: State) => State | undefined): Promise<void> {
    await this.#change(async (contents) => {
      const state = change(contents.state)
      return { contents: state && { ...contents, state }, files: {}, result: undefined }
    })
  }

  /** Runs changes one after another, and publishes each. A change that returns no `contents` has nothing to write. */
  async #change<T>(change: (contents: Contents) => Promise<Changed<T>>): Promise<T> {
    const turn = this.#queue.then(async () => {
      const { contents, files, result } = await this.#withCrlForRetrustedCas(await change(this.contents))
      if (contents) this.contents = await this.#publish(contents, files)
      return result
    })
    // A failed change must not fail the later ones. Its own caller still gets the error.
    this.#queue = turn.catch(() => undefined)
    return turn
  }

  /**
   * If a change trusts a retired CA again, adds a CRL with that CA's revocations to the same revision, so that no host
   * gets the CA without them.
   */
  async #withCrlForRetrustedCas<T>(changed: Changed<T>): Promise<Changed<T>> {
    const state = changed.contents && withRetrustedCas(changed.contents.state)
    if (changed.contents === undefined || state === undefined) return changed
    const times = { thisUpdate: new Date(), nextUpdate: this.crlNextUpdate }
    const { contents, files } = await this.#signedCrl(changed.contents, state, times)
    return { ...changed, contents, files: { ...changed.files, ...files } }
  }

  async #publish(contents: Contents, files: PkiFiles): Promise<Contents> {
    const state = { ...contents.state, revision: this.revision + 1 }
    const leaves = leavesOf(this.folder, state, contents.leaves)
    const published = await publish(
      this.folder,
      String(state.revision),
      { ...files, [stateFile]: stateText(state) },
      dirname(this.folder),
    )
    if (published === 'published') return { ...contents, state, leaves }
    throw new DeployError({
      message: `another run has changed ${this.folder} since this one read it`,
      next: 'run the same command again',
    })
  }
}
