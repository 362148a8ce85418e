import { DeployError } from '#base/errors.ts'
import { authorityFor, kindsOf, leafKinds } from './authorities.ts'
import { canonicalSerial, isSameCa, type Certificate } from './certificate.ts'
import { flawsInUse } from './checks/flaws-in-use.ts'
import type { CertificateRejection } from './checks/verify-leaf.ts'
import type { Contents, StoredCa, StoredLeaf } from './contents.ts'
import { loadLeaf } from './files.ts'
import type { LeafKind } from './leaf.ts'
import { isUsersClient } from './own-client.ts'
import { readCrl } from './revocation/read-crl.ts'
import { importedTarget, nextGeneration } from './rotation.ts'
import { leafKey, type IssuedLeaf, type PeerNameStage, type Revocation } from './state.ts'

/**
 * The read-only view of `pki/`, the directory with the CAs, certificates and revocations of a cluster. Its subclass
 * `PkiStore` changes them.
 *
 * CAs are numbered by generation, and each CA rotation or import adds a generation. A generation has one main CA, and
 * may have further CAs for some kinds of certificates (server, peer, client). A leaf is the certificate of a member or
 * a client. A signer is an external CA, which signs requests and does not share its key.
 */
export class PkiReader {
  readonly folder: string
  #contents: Contents

  constructor(folder: string, contents: Contents) {
    this.folder = folder
    this.#contents = contents
  }

  protected get contents(): Contents {
    return this.#contents
  }

  protected set contents(contents: Contents) {
    this.#contents = contents
  }

  /** Rises by one with every change of `pki/`. */
  get revision(): number {
    return this.contents.state.revision
  }

  /** The generation of the CA that signs certificates. */
  get generation(): number {
    return this.contents.state.ca.issues
  }

  /** The generations that hosts must trust. During a CA rotation, the list ends with the one to which it leads. */
  get trusted(): readonly number[] {
    return this.contents.state.ca.trusted
  }

  /** Whether `pki/` has dropped this generation, but members may still trust it until their restart. */
  isOutgoing(generation: number): boolean {
    const { ca, retiredCas = [] } = this.contents.state
    return !ca.trusted.includes(generation) && !retiredCas.includes(generation)
  }

  /**
   * The generation to which the unfinished CA rotation leads, even if it signs already. Undefined outside a rotation.
   */
  get next(): number | undefined {
    return nextGeneration(this.contents.state)
  }

  /** The generation of an imported CA, if there is one that a rotation could lead to. */
  get importedTarget(): number | undefined {
    return importedTarget(this.contents.state)
  }

  /** Every CA of this cluster, the oldest first. */
  get authorities(): readonly StoredCa[] {
    return this.contents.authorities
  }

  /**
   * The progress of restricting the peer port to a common name that only members have: `issued` while peer certificates
   * get that name, `required` once members admit no other. Undefined if the port admits every certificate of its CA.
   */
  get peerName(): PeerNameStage | undefined {
    return this.contents.state.peerName
  }

  /** Every certificate that was issued, the oldest first. */
  get issued(): readonly IssuedLeaf[] {
    return this.contents.state.leaves
  }

  get revoked(): readonly Revocation[] {
    return this.contents.state.revoked
  }

  /**
   * The clients that get no certificate automatically. After a lost `pki/` was rebuilt from the hosts, it is unknown
   * which clients the lost copy had revoked. So each is withheld until the user issues a certificate for it.
   */
  get withheld(): string[] {
    const { withheld = [] } = this.contents.state
    return withheld.filter((name) => !this.issued.some((leaf) => leaf.kind === 'client' && leaf.name === name))
  }

  /** Whether the CAs that sign certificates have their keys. A CA that was adopted without it is only trusted. */
  get canIssue(): boolean {
    return leafKinds.every((kind) => this.canSign(kind))
  }

  /** The issuing CA signs the revocation list, or the next one if the issuing one's key is lost. */
  protected get crlSigner(): StoredCa {
    return this.authority(this.canIssue ? this.generation : (this.next ?? this.generation))
  }

  get canSignCrl(): boolean {
    return this.crlSigner.hasNoKey !== true
  }

  canSign(kind: LeafKind, generation = this.generation): boolean {
    return this.authority(generation, kind).hasNoKey !== true
  }

  /**
   * The generation that signs this certificate, normally `generation`. The exception is a `pki/` that was rebuilt from
   * the hosts without the key of the CA: clients then get theirs from the next CA, which all members already trust.
   */
  generationFor({ name, kind }: Pick<IssuedLeaf, 'name' | 'kind'>): number {
    // `takenBack` is set once `pki/` was rebuilt, and `isTakingBack` while the hosts may still lack its files.
    const { takenBack, isTakingBack } = this.contents.state
    const { generation, next } = this
    if (takenBack === undefined || isTakingBack === true || next === undefined) return generation
    const isClient = isUsersClient({ name, kind })
    return isClient && !this.canSign(kind) && this.authority(next, kind).isSigner !== true ? next : generation
  }

  /** The CA that signs this kind of certificate. Most clusters have one for all kinds. */
  ca(generation = this.generation, kind: LeafKind = 'client'): Certificate {
    return this.authority(generation, kind).certificate
  }

  /** The signer's CA in this generation. Most clusters have none. */
  signerCa(generation = this.generation): StoredCa | undefined {
    return this.authorities.find((ca) => ca.generation === generation && ca.isSigner === true)
  }

  /** Our own CA of this generation, which signs the revocation list. */
  mainCa(generation = this.generation): Certificate {
    return this.authority(generation).certificate
  }

  /** Whether the CA that signs certificates has signed any. Until then, it can be replaced without a rotation. */
  get isUsed(): boolean {
    return this.issued.some(({ ca }) => ca === this.generation)
  }

  /**
   * The flaws of the store's CAs and certificates that the members accept now, although other releases of etcd or some
   * clients reject them.
   */
  get flaws(): CertificateRejection[] {
    return flawsInUse(this.contents)
  }

  /** The CAs of a generation that sign certificates. */
  cas(generation = this.generation): Certificate[] {
    return this.authorities
      .filter((ca) => ca.generation === generation && kindsOf(this.authorities, ca).length > 0)
      .map(({ certificate }) => certificate)
  }

  /** The CA that expires first, among those of a generation that sign certificates. */
  expiringCa(generation = this.generation): Certificate {
    return this.cas(generation).reduce((first, ca) => (ca.notAfter < first.notAfter ? ca : first))
  }

  /** For each kind of certificate, the CAs that are trusted to sign it: one, or two during a CA rotation. */
  trust(): Record<LeafKind, Certificate[]> {
    const certificatesForKind = (kind: LeafKind): Certificate[] => {
      const all = this.trusted.map((generation) => this.ca(generation, kind))
      return [...new Map(all.map((ca) => [ca.fingerprint, ca])).values()]
    }
    return {
      server: certificatesForKind('server'),
      peer: certificatesForKind('peer'),
      client: certificatesForKind('client'),
    }
  }

  /**
   * The CAs with which clients verify the members. Includes the signer's chain, because clients with OpenSSL accept an
   * intermediate CA only together with its root.
   */
  clientTrust(): Certificate[] {
    const all = [
      ...this.trust().server,
      ...this.trusted.flatMap((generation) => this.signerCa(generation)?.chain ?? []),
    ]
    return [...new Map(all.map((ca) => [ca.fingerprint, ca])).values()]
  }

  /** Whether this is one of the CAs of the cluster, or is in the chain from a signer to its root. */
  knowsCa(other: Certificate): boolean {
    return this.authorities.some(({ certificate, chain = [] }) =>
      [certificate, ...chain].some((ca) => isSameCa(ca, other)),
    )
  }

  /** The newest certificate of this name and kind in a generation. Undefined if that generation is not trusted. */
  leaf(name: string, kind: LeafKind, generation = this.generationFor({ name, kind })): StoredLeaf | undefined {
    return this.contents.leaves.get(leafKey({ ca: generation, kind, name }))
  }

  /**
   * Whether `pki/` lists this certificate. If not, although our CA has signed it, a newer copy of `pki/` has issued it.
   */
  knows(serial: string): boolean {
    return this.contents.state.leaves.some((leaf) => leaf.serial === canonicalSerial(serial))
  }

  isRevoked(serial: string): boolean {
    const canonical = canonicalSerial(serial)
    return this.revoked.some((each) => each.serial === canonical)
  }

  /** Reads an entry of `issued` from the disk. Unlike `leaf`, it also finds a certificate that has been replaced. */
  load(leaf: IssuedLeaf): StoredLeaf {
    return { ...leaf, ...loadLeaf(this.folder, leaf) }
  }

  /** The CRL in DER. It changes only with a revocation or a renewal. */
  crl(): Uint8Array {
    return this.contents.crl
  }

  /** When the next CRL is due. A list that lacks this time is due at once. */
  get crlNextUpdate(): Date {
    return readCrl(this.contents.crl).nextUpdate ?? new Date(0)
  }

  protected authority(generation: number, kind?: LeafKind): StoredCa {
    const authority = authorityFor(this.authorities, generation, kind)
    if (authority) return authority
    throw new DeployError({ message: `${this.folder} has no CA of generation ${generation}` })
  }
}
