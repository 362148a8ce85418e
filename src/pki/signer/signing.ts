import { setTimeout as sleep } from 'node:timers/promises'

import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Signer } from '#inventory/model.ts'
import type { KeyPair } from '../ca.ts'
import { matchesKey, type Certificate } from '../certificate.ts'
import { flawsInUse } from '../checks/flaws-in-use.ts'
import {
  rejectionsAddedByChain,
  chainProblems,
  forbiddenBy,
  untolerated,
  type Tolerates,
} from '../checks/verify-leaf.ts'
import type { Changed, Contents } from '../contents.ts'
import type { LeafKind } from '../leaf.ts'
import { nextGeneration } from '../rotation.ts'
import { chainAdvice, longestWaitMs, refuseUnfitAnswer } from './check-answer.ts'
import { isSignerOf, issuingCaOf } from './issuing-ca.ts'
import {
  addAnswers,
  addRequests,
  caKeyId,
  loadAnswer,
  loadKey,
  withoutRequests,
  type NewRequest,
  type PendingRequest,
} from './pending.ts'
import { requestCovers, requestLabel, makeRequest, requestedOf, type Requested, type WantedLeaf } from './request.ts'
import { signWithProgram } from './sign-with-program.ts'

/** The CA of a signer, and the kinds of certificates that it signs for this cluster. */
export interface SignerCa {
  certificate: Certificate
  kinds?: readonly LeafKind[] | undefined
}

/** A certificate from the signer that has passed the checks, with its key. */
export interface Signed<T> extends KeyPair {
  /** The certificate that the caller has asked for. */
  wanted: T
  /** What the signing request contained. */
  requested: Requested
  /** The stored requests that this certificate makes obsolete: its own, and any pending renewal that it supersedes. */
  settles: PendingRequest[]
}

interface Storage {
  folder: string
  contents(): Contents
  change(change: (contents: Contents) => Changed<undefined>): Promise<void>
}

/**
 * Gets certificates from an external CA, called the signer. A program signs a request (CSR) at once. For a person, the
 * requests are stored in `pki/`, and the command pauses until they are signed. The certificate for a request is called
 * its answer, and is stored until it is used.
 */
export class Signing {
  /** The signer that the inventory names, if any. It may differ from the CA in use, which methods get as `ca`. */
  readonly signer: Signer | undefined
  readonly #storage: Storage

  constructor(signer: Signer | undefined, storage: Storage) {
    this.signer = signer
    this.#storage = storage
  }

  /** Whether a person signs the requests, because the inventory names no program for that. */
  get isByHand(): boolean {
    return this.signer !== undefined && this.signer.signWith === undefined && this.signer.unusable === undefined
  }

  /** The advice if the inventory names another CA than the one in use. An old file may name one that was retired. */
  get adviceOnOtherCa(): string {
    const { authorities, state } = this.#storage.contents()
    const named = authorities.findLast(({ certificate }) => isSignerOf(this.signer, certificate))
    const hasBegun = nextGeneration(state) !== undefined
    // Each rotation raises the generation of the CA. `state.ca.issues` is the generation that issues now.
    return named !== undefined && named.generation < state.ca.issues
      ? 'the cluster has retired that CA, and a move back would admit its certificates again: get the newer inventory'
      : `move the cluster to the CA of the inventory, without downtime: ${suggest`rotate-certs --ca ${hasBegun && '--continue'}`}`
  }

  /** The stored requests for the CA of the inventory, the oldest first. */
  get pending(): PendingRequest[] {
    const { requests = [] } = this.#storage.contents().state
    if (this.signer === undefined || requests.length === 0) return []
    const signerKeyId = caKeyId(issuingCaOf(this.signer).certificate)
    return requests.filter(({ ca: caId }) => caId === signerKeyId)
  }

  answerOf(pending: PendingRequest): Certificate | undefined {
    return loadAnswer(this.#storage.folder, pending)
  }

  /** Whether an accepted answer waits for its use as this certificate. */
  hasAnswer(wanted: WantedLeaf, ca: SignerCa): boolean {
    return isSignerOf(this.signer, ca.certificate) && this.#storedAnswer(wanted, ca) !== undefined
  }

  /**
   * Returns a certificate for each request, valid on all hosts. If one is missing, it throws an error that lists the
   * requests for a person to sign.
   */
  async sign<T extends WantedLeaf>(all: readonly T[], ca: SignerCa): Promise<Signed<T>[]> {
    const lagMs = Math.max(0, ...all.map((wanted) => wanted.lagMs ?? 0))
    const signed: Signed<T>[] = []
    const lacking = this.#withoutAnswer(all, ca)
    // If a person signs and an answer is missing, `prepare` stores the requests and throws. So below, `lacking` is
    // empty unless a program signs.
    if (this.isByHand) await this.prepare(all, ca)
    const newlySigned = await this.#makeRequests(lacking, ca)
    for (const wanted of all) {
      const answered = this.#storedAnswer(wanted, ca) ?? newlySigned[lacking.indexOf(wanted)]
      if (answered?.certificate === undefined) throw stillRequested([wanted])
      const { key, requested } = answered
      const settles = this.#storedRequests(wanted).filter((pending) => requestCovers(requested, pending.requested))
      signed.push({ certificate: answered.certificate, key, requested, wanted, settles })
    }
    // Wait until the certificates are valid on the host with the slowest clock, which is `lagMs` behind.
    const startMs = Math.max(...signed.map(({ certificate }) => certificate.notBefore.getTime()))
    await sleep(Math.max(0, Math.min(longestWaitMs, startMs + lagMs - Date.now())))
    return signed
  }

  /** Gets and keeps the answers for a later `sign`, so an operation has its certificates before its first change. */
  async prepare(all: readonly WantedLeaf[], ca: SignerCa): Promise<void> {
    await this.request(all, ca)
    const lacking = this.#withoutAnswer(all, ca)
    if (lacking.length > 0) throw stillRequested(lacking)
  }

  /** Stores the requests that do not exist yet. If a program signs, this stores their answers too. */
  async request(all: readonly WantedLeaf[], ca: SignerCa): Promise<void> {
    const lacking = this.#withoutAnswer(all, ca)
    // Do not ask a person twice for the same certificate.
    const toRequest = this.isByHand
      ? lacking.filter((wanted) => this.#coveringRequests(wanted, ca).length === 0)
      : lacking
    if (toRequest.length === 0) return
    const made = await this.#makeRequests(toRequest, ca)
    const stale = this.isByHand ? [] : this.pending.filter(isStale)
    await this.#storage.change((contents) => addRequests(contents, made, stale))
  }

  /** The stored request with the key of this certificate. */
  requestOf(certificate: Certificate): PendingRequest | undefined {
    return this.pending.find((pending) => matchesKey(certificate, loadKey(this.#storage.folder, pending)))
  }

  /** Throws unless the certificate answers this request. `others` are accepted together with it. */
  check(pending: PendingRequest, answer: Certificate, others: readonly Certificate[], source: string): void {
    if (this.signer === undefined) throw new Error('only a signer has requests')
    const ca = issuingCaOf(this.signer)
    const isTaken = (serial: string): boolean => this.#isSerialTaken(serial, others, pending)
    refuseUnfitAnswer(answer, { ...pending, ca, tolerates: this.#tolerates, isTaken, now: new Date() }, source)
  }

  /** Stores answers that have passed `check`. */
  async accept(answers: ReadonlyMap<PendingRequest, Certificate>): Promise<void> {
    if (answers.size > 0) await this.#storage.change((contents) => addAnswers(contents, answers))
  }

  /** Forgets all requests, and the answers that are not in use. */
  async discard(): Promise<void> {
    await this.#storage.change((contents) => {
      const { state } = contents
      const rest = state.requests && { ...contents, state: withoutRequests(state, state.requests) }
      return { contents: rest, files: {}, result: undefined }
    })
  }

  /** Those of `all` that have no stored answer. Throws if the signer cannot be used for them. */
  #withoutAnswer<T extends WantedLeaf>(all: readonly T[], ca: SignerCa): T[] {
    if (all.length > 0) refuseUnusable(this, ca, all, this.#tolerates)
    return all.filter((wanted) => this.#storedAnswer(wanted, ca) === undefined)
  }

  /** The stored requests whose certificate would have everything that `wanted` needs. */
  #coveringRequests(wanted: WantedLeaf, { kinds = [] }: SignerCa): PendingRequest[] {
    return this.#storedRequests(wanted).filter(({ requested }) => requestCovers(requested, requestedOf(wanted, kinds)))
  }

  #storedRequests(wanted: WantedLeaf): PendingRequest[] {
    return this.pending.filter(({ name, kind }) => name === wanted.name && kind === wanted.kind)
  }

  #storedAnswer(wanted: WantedLeaf, ca: SignerCa): Omit<Signed<never>, 'wanted' | 'settles'> | undefined {
    for (const pending of this.#coveringRequests(wanted, ca)) {
      const certificate = this.isByHand || !isStale(pending) ? this.answerOf(pending) : undefined
      if (certificate !== undefined)
        return { certificate, key: loadKey(this.#storage.folder, pending), requested: pending.requested }
    }
    return undefined
  }

  /**
   * Makes the keys and requests, and has the program sign them if there is one. It takes one at a time, as the database
   * of `openssl ca` and a smart card serve only one.
   */
  async #makeRequests(all: readonly WantedLeaf[], { certificate, kinds = [] }: SignerCa): Promise<NewRequest[]> {
    const made: NewRequest[] = []
    const { signer } = this
    for (const wanted of all) {
      const { name, kind } = wanted
      const requested = requestedOf(wanted, kinds)
      const about = { name, kind, requested, ca: caKeyId(certificate), since: new Date().toISOString() }
      const others = made.flatMap((each) => each.certificate ?? [])
      const isTaken = (serial: string): boolean => this.#isSerialTaken(serial, others)
      const program = signer?.signWith && { ...signer, signWith: signer.signWith }
      const ca = { certificate, chain: signer && issuingCaOf(signer).chain }
      const check = { requested, ca, tolerates: this.#tolerates, isTaken }
      made.push({ ...about, ...(await (program ? signWithProgram(program, wanted, check) : makeRequest(requested))) })
    }
    return made
  }

  /** Accepts a defect of a certificate if the members already run with the same one. */
  readonly #tolerates: Tolerates = (flaw) => flawsInUse(this.#storage.contents()).some((each) => each.flaw === flaw)

  #isSerialTaken(serial: string, others: readonly Certificate[], request?: PendingRequest): boolean {
    const { leaves, revoked } = this.#storage.contents().state
    const waiting = this.pending.flatMap((pending) => (pending === request ? [] : (this.answerOf(pending) ?? [])))
    return [...leaves, ...revoked, ...waiting, ...others].some((each) => each.serial === serial)
  }
}

/**
 * Whether a program's stored answer is older than an hour, and so no longer used. It is meant only for the run that
 * asked for it, as a program can sign again at any time.
 */
function isStale({ since }: PendingRequest): boolean {
  return Date.now() - Date.parse(since) > 3_600_000
}

/** Refuses an unusable signer before any request is made. Otherwise the user would find out only after the signing. */
function refuseUnusable(
  { signer, adviceOnOtherCa }: Signing,
  { certificate, kinds = [] }: SignerCa,
  all: readonly WantedLeaf[],
  tolerates: Tolerates,
): void {
  const { subject, notAfter } = certificate
  if (signer?.unusable !== undefined) throw refusedError(signer.unusable)
  // Read the CA's file first, which throws if it is missing or wrong.
  const named = signer && issuingCaOf(signer)
  if (!isSignerOf(signer, certificate))
    throw refusedError({
      code: 'signer-differs',
      message: `no certificate for ${all.map(requestLabel).join(', ')}: the cluster uses the CA "${subject}", but the inventory names ${named === undefined ? 'no signer' : `"${named.certificate.subject}"`}`,
      next: [adviceOnOtherCa, 'or set tls.signer to the CA in use'],
    })
  const usages = [...new Set(all.flatMap((wanted) => requestedOf(wanted, kinds).usages))]
  const [reason] = [
    ...(notAfter <= new Date() ? [`the CA "${subject}" expired on ${notAfter.toISOString()}`] : []),
    ...untolerated(chainProblems([certificate], usages), tolerates).map((each) => each.reason),
  ]
  if (reason !== undefined)
    throw refusedError({
      code: 'ca-unfit',
      message: reason,
      next: `set tls.signer.ca to another CA; then, if the cluster is running: ${suggest`rotate-certs --ca`}`,
    })
  // Clients may verify a server certificate up to the root, so the CAs above the signer must allow it too.
  const servers = all.filter(({ kind }) => kind === 'server')
  const problemsOf = (path: readonly Certificate[]) => [
    ...chainProblems(path, ['serverAuth']),
    ...path.flatMap((above) => servers.flatMap((wanted) => forbiddenBy(above, wanted))),
  ]
  const [rejection] = untolerated(rejectionsAddedByChain(problemsOf, { certificate, chain: named?.chain }), tolerates)
  if (rejection !== undefined)
    throw refusedError({ code: 'ca-unfit', message: rejection.reason, next: chainAdvice(rejection) })
}

function stillRequested(lacking: readonly WantedLeaf[]): DeployError {
  return refusedError({
    code: 'certificates-requested',
    message: `paused until the CA has signed these requests: ${lacking.map(requestLabel).join(', ')}`,
    next: [
      `write the requests, and give them to the CA: ${suggest`certs request --out DIR`}`,
      `take its answers: ${suggest`certs accept FILES`}`,
      'then run the same command again',
    ],
  })
}
