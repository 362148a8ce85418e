import { wait } from '#base/wait.ts'
import { task } from '#engine/task.ts'
import { maxLockTtlS } from '#etcd/snapshot/locks.ts'
import type { Session } from '#session/session.ts'
import type { Restoration } from '../restore/recorded.ts'
import type { LockMessage } from './messages.ts'
import type { StoredLocks } from './stored.ts'

// Vault notices a lost lease only at its next renewal. Until then it encrypts with its cached keyring, which the data may
// lack, and no restart makes such a secret readable. While etcd is down, it steps down by its own clock, after the TTL.

/** Returns for how long etcd must stay down, or undefined if no Vault holds a lock. */
export function vaultWaitS({ locks, ttls }: StoredLocks): number | undefined {
  const vaultLocks = locks.filter(({ key, lease }) => key.endsWith(`/core/lock/${lease.toString(16)}`))
  return vaultLocks.length === 0
    ? undefined
    : marginS + Math.max(...vaultLocks.map(({ lease }) => ttls.get(lease) ?? 0))
}

/** Its client checks the lease once a second, and a waiting write ends after 5 s by default. */
const marginS = 7

export function vaultWarning(waitS: number): LockMessage {
  return {
    type: 'warning',
    code: 'vault-running',
    message: `Vault may be running, so the new cluster starts ${waitS} s after the end of the old one, when Vault has stepped down: it could write secrets with a key that the data lacks`,
    next: ['to avoid the wait, stop Vault while the old cluster still serves'],
  }
}

/** Call it after the end of the old cluster. */
export async function awaitVault({ state, emit, signal }: Session, { vaultWaitS: waitS }: Restoration): Promise<void> {
  if (waitS === undefined) return
  const closedCluster = (await state.openPki())?.records.closed.at(-1)
  const downS =
    closedCluster === undefined ? 0 : Math.max(0, Math.floor((Date.now() - Date.parse(closedCluster.closedAt)) / 1000))
  // Limit the wait, as it may come from an untrusted record on a host. The downtime so far counts towards it.
  const seconds = Math.min(waitS, maxLockTtlS + marginS) - downS
  if (seconds <= 0) return
  await task(emit, { id: 'vault', what: `wait ${seconds} s until Vault has stepped down` }, () =>
    wait(1000 * seconds, signal),
  )
}
