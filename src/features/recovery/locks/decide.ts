import type { Lock } from '#etcd/snapshot/locks.ts'
import type { Restoration } from '../restore/recorded.ts'
import { recordedLocks, currentLocks, keysWithout, toBits } from './current.ts'
import type { LockFacts } from './facts.ts'
import { patroniScopes, patroniAtRisk, type PatroniAtRisk } from './patroni.ts'
import { noLocks } from './stored.ts'
import { vaultWaitS } from './vault.ts'

/** What becomes of the locks (keys with a short lease) in the data that a restore brings back. Keys are in Latin-1. */
export interface LockDecision {
  facts: LockFacts
  /** All locks and leases come back as they are. */
  keepsAll: boolean
  /** The locks that stay for one more TTL. */
  current: Lock[]
  /** The keys in the data that do not come back. */
  leftOut: string[]
  /** The keys that are held now, and that the new cluster will lack. */
  lost: string[]
  /** The key prefix of each Patroni cluster. */
  patroniScopes: string[]
  patroniAtRisk: PatroniAtRisk[]
  /** The part of the decision that is stored in the operation record. */
  recorded: Pick<Restoration, 'locks' | 'hasPatroni' | 'vaultWaitS'>
}

/**
 * Decides which locks stay: those that are still held. `stored` has the locks in the restored data, `present` those of
 * the cluster that is replaced, if it can be read, and `earlier` what an interrupted run has decided.
 */
export function decideLocks(facts: LockFacts): LockDecision {
  const { stored = noLocks, present, earlier, timeMs, ageMs } = facts
  const presentKeys = present && [...present.keys.values()]
  const keepsAll = facts.stored === undefined || facts.allowsOld
  // If an interrupted run has stopped the old cluster already, reuse what it decided while that cluster served.
  const current =
    present === undefined && earlier.locks !== undefined
      ? recordedLocks(stored, earlier.locks)
      : currentLocks(stored, { present: presentKeys, ageMs })
  const scopes = patroniScopes([...stored.locks, ...(presentKeys ?? [])])
  const presentAt = present?.revision ?? earlier.locks?.presentAt
  // Record what the decision is based on, for a later check: a revision of the old cluster, or the time of the data.
  const evidence = presentAt === undefined ? { timeMs } : { presentAt }
  // If Vault holds a lock, etcd must stay down until Vault has stepped down, or it would encrypt with its cached keys.
  const waitS = present?.isComplete === true ? vaultWaitS(present) : (earlier.vaultWaitS ?? vaultWaitS(stored))
  // Patroni may run in any of its scopes if a member serves, but its keys cannot be read.
  const possiblyAtRisk = facts.isServing ? scopes.map((scope) => ({ scope })) : []
  return {
    facts,
    keepsAll,
    current,
    leftOut: keepsAll ? [] : keysWithout(stored.locks, current),
    lost: facts.stored === undefined ? [] : keysWithout(present?.locks ?? [], keepsAll ? stored.locks : current),
    patroniScopes: scopes,
    patroniAtRisk: present === undefined ? possiblyAtRisk : patroniAtRisk(present.keys, current),
    recorded: {
      locks: keepsAll || stored.ttls.size === 0 ? undefined : { current: toBits(stored, current), ...evidence },
      hasPatroni: scopes.length > 0 || undefined,
      vaultWaitS: keepsAll ? undefined : waitS,
    },
  }
}
