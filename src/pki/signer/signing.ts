import { setTimeout as sleep } from 'node:timers/promises'

import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Signer } from '#inventory/model.ts'
import type { KeyPair } from '../ca.ts'
import { matchesKey, type Certificate } from '../certificate.ts'
import { flawsInUse } from '../checks/flaws-in-use.ts'
import { addedByChain, chainProblems, forbiddenBy, untolerated, type Tolerates } from '../checks/verify-leaf.ts'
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
import { covers, labelOf, makeRequest, requestedOf, type Requested, type WantedLeaf } from './request.ts'
import { signWithProgram } from './sign-with-program.ts'

/** The CA of a signer, and the kinds of certificates that it signs for this cluster. */
export interface SignerCa {
  certificate: Certificate
  kinds?: readonly LeafKind[] | undefined
}

/** A checked answer with its key. */
export interface Signed<T> extends KeyPair {
  wanted: T
  requested: Requested
  /** The stored requests to delete: the one for this certificate, and any pending renewal that it supersedes. */
  settles: PendingRequest[]
}

interface Storage {
  folder: string
  contents(): Contents
  change(change: (contents: Contents) => Changed<undefined>): Promise<void>
}

/** Gets certificates from a CA that keeps its key: from a program at once, or from a person through stored requests. */
export class Signing {
  /** As in the inventory, which may name another CA than the one in use, or none. */
  readonly signer: Signer | undefined
  readonly #storage: Storage

  constructor(signer: Signer | undefined, storage: Storage) {
    this.signer = signer
    this.#storage = storage
  }

  get isByHand(): boolean {
    return this.signer !== undefined && this.signer.signWith === undefined && this.signer.unusable === undefined
  }

  /** The advice if the inventory names another CA than the one in use. An old file may name one that was retired. */
  get adviceOnOtherCa(): string {
    const { authorities, state } = this.#storage.contents()
    const named = authorities.findLast(({ certificate }) => isSignerOf(this.signer, certificate))
    const hasBegun = nextGeneration(state) !== undefined
    return named !== undefined && named.generation < state.ca.issues
      ? 'the cluster has retired that CA, and a move back would admit its certificates again: get the newer inventory'
      : `move the cluster to the CA of the inventory, without downtime: ${suggest`rotate-certs --ca ${hasBegun && '--continue'}`}`
  }

  /** The stored requests for the CA of the inventory, the oldest first. */
  get pending(): PendingRequest[] {
    const { requests = [] } = this.#storage.contents().state
    if (this.signer === undefined || requests.length === 0) return []
    const id = caKeyId(issuingCaOf(this.signer).certificate)
    return requests.filter(({ ca }) => ca === id)
  }

  answerOf(pending: PendingRequest): Certificate | undefined {
    return loadAnswer(this.#storage.folder, pending)
  }

  /** Whether an accepted answer waits for its use as this certificate. */
  hasAnswer(wanted: WantedLeaf, ca: SignerCa): boolean {
    return isSignerOf(this.signer, ca.certificate) && this.#waiting(wanted, ca) !== undefined
  }

  /**
   * Returns a certificate for each request, valid on all hosts. If one is missing, it throws an error that lists the
   * requests for a person to sign.
   */
  async sign<T extends WantedLeaf>(all: readonly T[], ca: SignerCa): Promise<Signed<T>[]> {
    const lagMs = Math.max(0, ...all.map((wanted) => wanted.lagMs ?? 0))
    const signed: Signed<T>[] = []
    const lacking = this.#lacking(all, ca)
    if (this.isByHand) await this.prepare(all, ca)
    const made = await this.#make(lacking, ca)
    for (const wanted of all) {
      const own = this.#waiting(wanted, ca) ?? made[lacking.indexOf(wanted)]
      if (own?.certificate === undefined) throw stillRequested([wanted])
      const { key, requested } = own
      const settles = this.#stored(wanted).filter((pending) => covers(requested, pending.requested))
      signed.push({ certificate: own.certificate, key, requested, wanted, settles })
    }
    const startMs = Math.max(...signed.map(({ certificate }) => certificate.notBefore.getTime()))
    await sleep(Math.max(0, Math.min(longestWaitMs, startMs + lagMs - Date.now())))
    return signed
  }

  /** Gets and keeps the answers for a later `sign`, so an operation has its certificates before its first change. */
  async prepare(all: readonly WantedLeaf[], ca: SignerCa): Promise<void> {
    await this.request(all, ca)
    const lacking = this.#lacking(all, ca)
    if (lacking.length > 0) throw stillRequested(lacking)
  }

  /** Stores the requests that do not exist yet, with the answers of a program. */
  async request(all: readonly WantedLeaf[], ca: SignerCa): Promise<void> {
    const lacking = this.#lacking(all, ca)
    const fresh = this.isByHand ? lacking.filter((wanted) => this.#covering(wanted, ca).length === 0) : lacking
    if (fresh.length === 0) return
    const made = await this.#make(fresh, ca)
    const replaced = this.isByHand ? [] : this.pending.filter(isStale)
    await this.#storage.change((contents) => addRequests(contents, made, replaced))
  }

  /** The stored request with the key of this certificate. */
  requestOf(certificate: Certificate): PendingRequest | undefined {
    return this.pending.find((pending) => matchesKey(certificate, loadKey(this.#storage.folder, pending)))
  }

  /** Throws unless the certificate answers this request. `others` are accepted together with it. */
  check(pending: PendingRequest, answer: Certificate, others: readonly Certificate[], source: string): void {
    if (this.signer === undefined) throw new Error('only a signer has requests')
    const ca = issuingCaOf(this.signer)
    const isTaken = (serial: string): boolean => this.#isTaken(serial, others, pending)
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

  #lacking<T extends WantedLeaf>(all: readonly T[], ca: SignerCa): T[] {
    if (all.length > 0) refuseUnusable(this, ca, all, this.#tolerates)
    return all.filter((wanted) => this.#waiting(wanted, ca) === undefined)
  }

  #covering(wanted: WantedLeaf, { kinds = [] }: SignerCa): PendingRequest[] {
    return this.#stored(wanted).filter(({ requested }) => covers(requested, requestedOf(wanted, kinds)))
  }

  #stored(wanted: WantedLeaf): PendingRequest[] {
    return this.pending.filter(({ name, kind }) => name === wanted.name && kind === wanted.kind)
  }

  #waiting(wanted: WantedLeaf, ca: SignerCa): Omit<Signed<never>, 'wanted' | 'settles'> | undefined {
    for (const pending of this.#covering(wanted, ca)) {
      const certificate = this.isByHand || !isStale(pending) ? this.answerOf(pending) : undefined
      if (certificate !== undefined)
        return { certificate, key: loadKey(this.#storage.folder, pending), requested: pending.requested }
    }
    return undefined
  }

  /** One after the other, because the database of `openssl ca` and a smart card serve one request at a time. */
  async #make(all: readonly WantedLeaf[], { certificate, kinds = [] }: SignerCa): Promise<NewRequest[]> {
    const made: NewRequest[] = []
    const { signer } = this
    for (const wanted of all) {
      const { name, kind } = wanted
      const requested = requestedOf(wanted, kinds)
      const about = { name, kind, requested, ca: caKeyId(certificate), since: new Date().toISOString() }
      const others = made.flatMap((each) => each.certificate ?? [])
      const isTaken = (serial: string): boolean => this.#isTaken(serial, others)
      const program = signer?.signWith && { ...signer, signWith: signer.signWith }
      const ca = { certificate, chain: signer && issuingCaOf(signer).chain }
      const check = { requested, ca, tolerates: this.#tolerates, isTaken }
      made.push({ ...about, ...(await (program ? signWithProgram(program, wanted, check) : makeRequest(requested))) })
    }
    return made
  }

  readonly #tolerates: Tolerates = (flaw) => flawsInUse(this.#storage.contents()).some((each) => each.flaw === flaw)

  #isTaken(serial: string, others: readonly Certificate[], own?: PendingRequest): boolean {
    const { leaves, revoked } = this.#storage.contents().state
    const waiting = this.pending.flatMap((pending) => (pending === own ? [] : (this.answerOf(pending) ?? [])))
    return [...leaves, ...revoked, ...waiting, ...others].some((each) => each.serial === serial)
  }
}

/** A program can sign again at any time, so its answers wait only for the run that asked for them. */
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
  // This read reports a file that is missing or wrong.
  const named = signer && issuingCaOf(signer)
  if (!isSignerOf(signer, certificate))
    throw refusedError({
      code: 'signer-differs',
      message: `no certificate for ${all.map(labelOf).join(', ')}: the cluster uses the CA "${subject}", but the inventory names ${named === undefined ? 'no signer' : `"${named.certificate.subject}"`}`,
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
  const servers = all.filter(({ kind }) => kind === 'server')
  const judge = (path: readonly Certificate[]) => [
    ...chainProblems(path, ['serverAuth']),
    ...path.flatMap((above) => servers.flatMap((wanted) => forbiddenBy(above, wanted))),
  ]
  const [above] = untolerated(addedByChain(judge, { certificate, chain: named?.chain }), tolerates)
  if (above !== undefined) throw refusedError({ code: 'ca-unfit', message: above.reason, next: chainAdvice(above) })
}

function stillRequested(lacking: readonly WantedLeaf[]): DeployError {
  return refusedError({
    code: 'certificates-requested',
    message: `paused until the CA has signed these requests: ${lacking.map(labelOf).join(', ')}`,
    next: [
      `write the requests, and give them to the CA: ${suggest`certs request --out DIR`}`,
      `take its answers: ${suggest`certs accept FILES`}`,
      'then run the same command again',
    ],
  })
}
