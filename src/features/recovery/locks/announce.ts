import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

import { DeployError, refusedError } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { task } from '#engine/task.ts'
import type { Lock } from '#etcd/snapshot/locks.ts'
import { readClients } from '#observe/clients/read.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import type { Data } from '../restore/data.ts'
import type { Restoration } from '../restore/recorded.ts'
import type { Situation } from '../restore/situation.ts'
import { isRead } from '../restore/snapshot-fits.ts'
import { ageOf, currentLocks, keysWithout, recordedLocks, toBits, type RecordedLocks } from './decide.ts'
import {
  allComeBack,
  clientsMessage,
  locksUnknown,
  lostLocksWarning,
  namesText,
  storedLockMessages,
  withoutHeartbeats,
  type Message,
} from './messages.ts'
import { patroniAtRisk, patroniScopes, patroniSteps, stepsAfter, stepsBefore, type PatroniAtRisk } from './patroni.ts'
import { readPresent, type Present } from './present.ts'
import { lockReader, locksNotRead, type ReadLocks, type StoredLocks } from './stored.ts'
import { vaultWaitS, vaultWarning } from './vault.ts'

export interface LockOptions {
  allowOldLocks?: true
}

export interface LockDecision {
  recorded: Pick<Restoration, 'locks' | 'hasPatroni' | 'vaultWaitS'>
  /** The keys that do not come back, in Latin-1. */
  leftOut: readonly string[]
}

/**
 * Decides which locks of the data come back, and prints that. Call `decide` before the question, and again after it,
 * because locks change hands meanwhile. It prints and asks nothing twice. It refuses only while a member serves, so
 * that it never prolongs an outage.
 */
export class RestoredLocks {
  readonly read: ReadLocks
  readonly #now: Situation
  readonly #options: LockOptions
  readonly #isServing: boolean
  readonly #printed = new Set<string>()
  readonly #lost = new Set<string>()
  #clients: Promise<Message> | undefined
  #present: Present | undefined
  #isConfirmed = false
  #acceptsUnread = false
  #unchecked: Problem[] = []

  constructor(now: Situation, options: LockOptions) {
    this.read = lockReader(now.session)
    this.#now = now
    this.#options = options
    this.#isServing = now.clusterId !== undefined && reachedHosts(now.observed).some(([, on]) => isHealthy(on))
  }

  /** `time`: when the cluster had this data, if that is certain. */
  async decide(data: Data, time: string | undefined): Promise<LockDecision> {
    const [known, clients] = await Promise.all([this.#readStored(data), (this.#clients ??= this.#readClients())])
    const stored = known ?? { ttls: new Map(), locks: [] }
    const timeMs = time === undefined ? undefined : Date.parse(time)
    const earlier = this.#earlierDecision(data)
    const judge = (): Promise<Judgement> => this.#judge(stored, timeMs, earlier)
    const { current, atRisk } = await (this.#isConfirmed ? judge() : judgeWhenSettled(this.#now.session, judge))
    const present = this.#present
    const keepsAll = known === undefined || this.#options.allowOldLocks === true
    const leftOut = keepsAll ? [] : keysWithout(stored.locks, current)
    const presentAt = present?.revision ?? earlier?.presentAt
    const facts = { hasPresent: presentAt !== undefined, hasTime: time !== undefined }
    for (const event of keepsAll ? [allComeBack] : storedLockMessages(withoutHeartbeats(leftOut), current, facts))
      this.#print(event)
    if (known !== undefined) this.#warnOfLost(keysWithout(present?.locks ?? [], keepsAll ? stored.locks : current))
    this.#print(clients)
    const hasPatroni = await this.#guardPatroni(stored, atRisk)
    const evidence = presentAt === undefined ? { timeMs } : { presentAt }
    const locks = keepsAll || stored.ttls.size === 0 ? undefined : { current: toBits(stored, current), ...evidence }
    return { recorded: { locks, hasPatroni, vaultWaitS: keepsAll ? undefined : this.#guardVault(stored) }, leftOut }
  }

  /** For the present data of one side of a divided cluster. Its locks are current, but the clients of the other side must notice. */
  async keepAll(data: Data): Promise<LockDecision['recorded']> {
    if (this.#options.allowOldLocks === true) return { locks: undefined }
    // The members are stopped already, so this must not refuse.
    const stored = await unlessFailing(this.#now.session, this.read('onHost' in data ? data.onHost : data))
    if (stored === undefined) this.#print(allComeBack)
    if (stored === undefined || stored.ttls.size === 0) return { locks: undefined }
    return {
      locks: { current: toBits(stored, stored.locks), timeMs: Date.now() },
      vaultWaitS: this.#guardVault(stored),
    }
  }

  /** For a run whose data is settled. Returns the changes to its record. */
  resume({ hasPatroni, onHost }: Restoration): Pick<Restoration, 'locks'> {
    this.#print(clientsMessage(this.#now.session.cluster))
    if (hasPatroni === true) {
      const message = `the data has the state of Patroni; ${patroniRisk}`
      this.#print({ type: 'warning', code: 'patroni-data', message, next: patroniSteps(false) })
    }
    // If the locks on a host can no longer be read, this is the way out. Only one member gets that data.
    if (this.#options.allowOldLocks !== true || onHost === undefined) return {}
    this.#print(allComeBack)
    return { locks: undefined }
  }

  /** Repeats the steps that are left once the cluster serves. Returns the checks that could not run. */
  report({ hasPatroni }: Restoration): Problem[] {
    if (hasPatroni === true)
      this.#print({
        type: 'warning',
        code: 'patroni-data',
        message: 'Patroni has the restored state',
        next: stepsAfter,
      })
    return this.#unchecked
  }

  async #readClients(): Promise<Message> {
    const { session, clusterId } = this.#now
    return clientsMessage(session.cluster, clusterId === undefined ? undefined : await readClients(session))
  }

  #warnOfLost(keys: readonly string[]): void {
    const further = withoutHeartbeats(keys)
      .filter((key) => !this.#lost.has(key))
      .toSorted()
    if (further.length > 0) this.#print(lostLocksWarning(further))
    if (this.#present?.isComplete === false) this.#print(locksUnknown)
    for (const key of further) this.#lost.add(key)
  }

  /** Returns true if the data or the cluster has the keys of Patroni. */
  async #guardPatroni(stored: StoredLocks, atRisk: readonly PatroniAtRisk[]): Promise<true | undefined> {
    const present = this.#present
    const scopes = patroniScopes([...stored.locks, ...(present?.keys.values() ?? [])])
    if (scopes.length === 0) return undefined
    const message = `Patroni keeps its state in ${namesText(scopes)}; ${patroniRisk}`
    const next = patroniSteps(this.#isServing || present !== undefined)
    this.#print({ type: 'warning', code: 'patroni-data', message, next })
    if (atRisk.length > 0 && !this.#isConfirmed) {
      await confirmRunning(this.#now.session, atRisk, present !== undefined)
      this.#isConfirmed = true
    }
    return true
  }

  #guardVault(stored: StoredLocks): number | undefined {
    const [present, { earlier }] = [this.#present, this.#now]
    const waitS = present?.isComplete === true ? vaultWaitS(present) : (earlier?.vaultWaitS ?? vaultWaitS(stored))
    if (waitS !== undefined) this.#print(vaultWarning(waitS))
    return waitS
  }

  /** An interrupted run may have stopped the members, after it had compared the same data with them. */
  #earlierDecision(data: Data): RecordedLocks | undefined {
    const { locks, source, onHost } = this.#now.earlier ?? {}
    const isSame = 'onHost' in data ? isDeepStrictEqual(data.onHost, onHost) : data.sha256 === source?.sha256
    return isSame && locks?.presentAt !== undefined ? locks : undefined
  }

  /** Returns undefined if the locks are unknown, so that all come back. */
  async #readStored(data: Data): Promise<StoredLocks | undefined> {
    const isAllowed = this.#options.allowOldLocks === true
    // Listing the locks on a host is slow, and only Patroni's steps would need them.
    if (isAllowed && 'onHost' in data) return undefined
    this.#unchecked = []
    try {
      if (!isRead(data)) throw locksNotRead({ message: `etcd-deploy cannot read the database in ${data.file}` })
      return await this.read('onHost' in data ? data.onHost : data)
    } catch (error) {
      if (!(error instanceof DeployError) || error.code !== 'locks-not-read') throw error
      if (!isAllowed) await this.#acceptUnread(error)
      return undefined
    }
  }

  async #acceptUnread(refusal: DeployError): Promise<void> {
    const { code, host, message, answered } = refusal
    if (!this.#isServing) {
      this.#print({ type: 'warning', code, host, message })
      const next = 'keep the clients stopped for 5 minutes, until the old locks have expired'
      this.#unchecked = [{ error: new DeployError({ code, host, message, answered, next }), warning: true }]
    } else if (!this.#acceptsUnread) {
      const question = `${message}. Restore all locks?`
      await confirmedOr(this.#now.session.ask, { question, flag: '--allow-old-locks' }, refusal)
      this.#acceptsUnread = true
    }
  }

  async #judge(stored: StoredLocks, timeMs: number | undefined, earlier?: RecordedLocks): Promise<Judgement> {
    // If a later reading fails, the earlier one counts. `withFinalLocks` adds the writes since.
    const present = (this.#present = (await readPresent(this.#now, stored, this.#present)) ?? this.#present)
    const current =
      present === undefined && earlier !== undefined
        ? recordedLocks(stored, earlier)
        : currentLocks(stored, { present: present && [...present.keys.values()], ageMs: ageOf(timeMs) })
    if (present !== undefined) return { current, atRisk: patroniAtRisk(present.keys, current) }
    return { current, atRisk: this.#isServing ? patroniScopes(stored.locks).map((scope) => ({ scope })) : [] }
  }

  #print(event: Message): void {
    if (!this.#printed.has(event.message)) this.#now.session.emit(event)
    this.#printed.add(event.message)
  }
}

const patroniRisk = 'older state can make it promote a replica that lags'

interface Judgement {
  current: Lock[]
  atRisk: PatroniAtRisk[]
}

/** A paused Patroni leaves its keys when it stops. Only their expiry proves that it has stopped. */
async function judgeWhenSettled({ emit, signal }: Session, judge: () => Promise<Judgement>): Promise<Judgement> {
  let latest = await judge()
  const waitsS = latest.atRisk.flatMap(({ pausedTtlS }) => pausedTtlS ?? [])
  if (waitsS.length === 0 || waitsS.length < latest.atRisk.length) return latest
  const endMs = Date.now() + 1000 * (Math.max(...waitsS) + 3)
  return task(emit, { id: 'patroni', what: 'wait until the keys of the paused Patroni have expired' }, async () => {
    while (latest.atRisk.length > 0 && Date.now() < endMs) {
      await sleep(2000, undefined, { signal }).catch(() => signal.throwIfAborted())
      latest = await judge()
    }
    return latest
  })
}

function confirmRunning({ ask }: Session, atRisk: readonly PatroniAtRisk[], hasPresent: boolean): Promise<void> {
  const flag = '--allow-running-patroni'
  const scopes = namesText(atRisk.map(({ scope }) => scope))
  const finding = hasPresent
    ? `Patroni is running in ${scopes}, and its leader would lose its lock`
    : `the present keys cannot be read, so Patroni may be running in ${scopes}, and its leader may lose its lock`
  const message = `${finding}: a replica can then take over, and PostgreSQL loses committed rows`
  const again = hasPresent
    ? ['then run the same command again', `to accept the risk instead, add ${flag}`]
    : [`then run the same command again with ${flag}`]
  const refusal = refusedError({ code: 'patroni-running', message, next: [...stepsBefore, ...again] })
  return confirmedOr(ask, { question: `${message}. Restore nevertheless?`, flag }, refusal)
}
