import { refusedError, type DeployError } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ClientReading } from '#observe/clients/parse.ts'
import { addressesHit } from '#session/clients/disruption.ts'
import { clientsText } from '#session/clients/text.ts'
import { namesText } from '#ui/key-names.ts'
import type { LockDecision } from './decide.ts'
import type { PatroniAtRisk } from './patroni.ts'
import { vaultWarning } from './vault.ts'

export type LockMessage = Extract<Parameters<Emit>[0], { type: 'note' | 'warning' }>

export const allComeBack: LockMessage = {
  type: 'warning',
  code: 'old-locks',
  message: 'all locks in the data come back, so a client that has given up a lock can hold it again',
  next: ['stop the clients until the locks have expired'],
}

/**
 * The notes and warnings about the locks (keys with a short lease) that a restore keeps or leaves out. Omits those that
 * were printed for `before`, an earlier decision of this run.
 */
export function lockMessages(decision: LockDecision, before?: LockDecision): LockMessage[] {
  const printed = new Set(before && lockMessages(before).map(({ message }) => message))
  const { facts, keepsAll, patroniScopes, recorded } = decision
  // `stored` has the locks in the restored data, and `unread` the error if those could not be read. `present` has the
  // locks of the cluster that is replaced, and `isServing` says that it has a healthy member.
  const { unread, present, isServing } = facts
  const alreadyReported = new Set(before?.lost)
  const lost = withoutHeartbeats(decision.lost).filter((key) => !alreadyReported.has(key))
  const patroni = `Patroni keeps its state in ${namesText(patroniScopes)}`
  const all: (LockMessage | false)[] = [
    unread !== undefined &&
      !isServing && { type: 'warning', code: unread.code, host: unread.host, message: unread.message },
    ...(keepsAll ? [allComeBack] : storedLockMessages(decision)),
    lost.length > 0 && lostLocksWarning(lost.toSorted()),
    facts.stored !== undefined && present?.isComplete === false && locksUnknown,
    // The question about a serving cluster has this advice too, so repeat it only with the connected clients.
    (facts.clients.type === 'warning' || !isServing) && facts.clients,
    patroniScopes.length > 0 && patroniWarning(patroni, isServing || present !== undefined),
    recorded.vaultWaitS !== undefined && vaultWarning(recorded.vaultWaitS),
  ]
  return all.filter((each) => each !== false).filter(({ message }) => !printed.has(message))
}

function storedLockMessages({ facts, current: keptLocks, ...decision }: LockDecision): LockMessage[] {
  const leftOut = withoutHeartbeats(decision.leftOut)
  // The keys of the replaced cluster were read by this run, or by an interrupted one.
  const knowsPresentKeys = (facts.present ?? facts.earlier.locks) !== undefined
  const hasTime = facts.timeMs !== undefined
  const tooOld = `the present cluster cannot be read, and the data ${hasTime ? 'is' : 'may be'} older than their TTL`
  const [whyLeftOut, whyKept] = knowsPresentKeys
    ? ['they were released or changed since', 'the present cluster still has them']
    : [tooOld, 'the data is younger than their TTL']
  const leftOutWarning: LockMessage = {
    type: 'warning',
    code: 'locks-left-out',
    message: `locks (keys with a short lease) are left out, because ${whyLeftOut}: ${namesText(leftOut)}`,
    next: ['if you need them, stop all clients and add --allow-old-locks'],
  }
  const message = `locks (keys with a short lease) are kept for one more TTL, and their holders cannot renew them; they are kept because ${whyKept}: ${namesText(keptLocks.map(({ key }) => key))}`
  return [
    ...(leftOut.length > 0 ? [leftOutWarning] : []),
    ...(keptLocks.length > 0 ? [{ type: 'note', message } as const] : []),
  ]
}

/** Warns of locks that an earlier decision has kept, but that have become outdated since. */
export function moreLocksLeftOut(keys: readonly string[], knowsPresentKeys: boolean): LockMessage {
  const why = knowsPresentKeys
    ? 'they have changed before the old cluster stopped'
    : 'the data has become older than their TTL'
  const message = `further locks are left out, because ${why}: ${namesText(keys)}`
  return { type: 'warning', code: 'locks-left-out', message }
}

function lostLocksWarning(keys: readonly string[]): LockMessage {
  return {
    type: 'warning',
    code: 'locks-lost',
    message: `these locks are held now, but are missing or outdated in the data, so another client can take them before their holders notice: ${namesText(keys)}`,
    next: ['if a lock must never have two holders, stop its clients before the restore'],
  }
}

const locksUnknown: LockMessage = {
  type: 'warning',
  code: 'locks-lost',
  message: 'not all present leases could be read, so the data may lack further locks that are held now',
}

/**
 * Warns that Patroni, which manages PostgreSQL, gets older state. The advice to pause it is omitted if etcd does not
 * serve: Patroni cannot be paused then, and has demoted its primary.
 */
export function patroniWarning(finding: string, isServing: boolean): LockMessage {
  const message = `${finding}; older state can make it promote a replica that lags`
  const next = [...(isServing ? patroniStepsBefore : ['before the restore, stop every Patroni']), ...patroniStepsAfter]
  return { type: 'warning', code: 'patroni-data', message, next }
}

export function patroniRefusal(atRisk: readonly PatroniAtRisk[], knowsPresentKeys: boolean): DeployError {
  const scopes = namesText(atRisk.map(({ scope }) => scope))
  const finding = knowsPresentKeys
    ? `Patroni is running in ${scopes}, and its leader would lose its lock`
    : `the present keys cannot be read, so Patroni may be running in ${scopes}, and its leader may lose its lock`
  const message = `${finding}: a replica can then take over, and PostgreSQL loses committed rows`
  const again = knowsPresentKeys
    ? ['then run the same command again', 'to accept the risk instead, add --allow-running-patroni']
    : ['then run the same command again with --allow-running-patroni']
  return refusedError({ code: 'patroni-running', message, next: [...patroniStepsBefore, ...again] })
}

const patroniStepsBefore = [
  'before the restore, run: patronictl pause --wait',
  'then stop every Patroni; PostgreSQL keeps running',
]

const patroniStepsAfter = [
  'after the restore, start the Patroni of the last primary first, and the others once it leads',
  'then check patronictl show-config, which has the restored settings; if it has pause, run: patronictl resume',
]

export const patroniRestored: LockMessage = {
  type: 'warning',
  code: 'patroni-data',
  message: 'Patroni has the restored state',
  next: patroniStepsAfter,
  task: patroniStepsAfter.join('\n').replace('after the restore, ', ''),
}

/** What the user must do before older data is restored, in at most two lines. The warnings before them say why. */
export function stepsBeforeRestore({ facts, patroniScopes }: LockDecision): string[] {
  const patroni = facts.isServing ? 'run patronictl pause --wait, then stop every Patroni' : 'stop every Patroni'
  return [
    ...(patroniScopes.length > 0 ? [patroni] : []),
    'stop the clients with a lease or a cache, such as kube-apiserver',
  ]
}

/** The advice to stop or restart the clients. `reading` has the connected ones, and is undefined if no member runs. */
export function clientsMessage(cluster: Cluster, reading?: ClientReading): LockMessage {
  const advice =
    'clients with a lease or a cache, such as kube-apiserver, controllers and schedulers, must be stopped before the restore, or restarted after it'
  const connections = reading?.connections ?? []
  if (connections.length === 0) return { type: 'note', message: advice }
  const names = clientsText(cluster, addressesHit(connections), connections)
  return {
    type: 'warning',
    code: 'client-at-risk',
    message: `${advice}; connected now: ${names}`,
    next: ['prefer to stop them: until its restart, a client can write what it has cached'],
  }
}

/** kube-apiserver writes these keys again by itself, so they need no warning. */
function withoutHeartbeats(keys: readonly string[]): string[] {
  return keys.filter((key) => !key.includes('/masterleases/'))
}
