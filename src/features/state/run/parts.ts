import { administratorAtHost } from '#base/own-user.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Emit } from '#engine/events.ts'
import type { Fence } from '#host/host.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import type { Passphrase } from '#pki/ca-key.ts'
import { passphraseFrom } from '#pki/passphrase.ts'
import type { FetchingSession } from '#session/sharing.ts'
import { vaultOf, type Vault } from '../format/vault.ts'
import { entryText, longestHistory } from '../history.ts'
import { HostStateFiles } from '../hosts/shelves.ts'
import type { AppliedInventory, WrittenInventory } from '../inventory.ts'
import { LocalCopy } from '../local/copy.ts'
import { digestOfValues, sharedValues } from '../standing/values.ts'
import { Replica, type Fetched } from '../sync/replica.ts'

/** The objects that handle one cluster's shared state, the encrypted copy of `pki/` and the inventory on the hosts. */
export interface SharedStateParts {
  /** The files on this machine. */
  local: LocalCopy
  /** The file on each host. */
  shelves: HostStateFiles
  /** Encrypts and decrypts. */
  vault: Vault
  /** Keeps this machine and the hosts in sync. */
  replica: Replica
}

export function partsOf(
  session: FetchingSession & { fence?: Fence },
  command: string,
  vault = vaultIn(session),
): SharedStateParts {
  const { cluster, state, emit, signal } = session
  const local = new LocalCopy(cluster, state.recordPath)
  const hostStorage = new HostStateFiles({ ...session, timeoutMs: commandTimeout(cluster) }, sharedStatePath(cluster))
  const replica = new Replica({
    cluster: cluster.name,
    size: cluster.nodes.length,
    local,
    shelves: hostStorage,
    vault,
    author: { by: administratorAtHost(), command },
    warn: (host, message) => emit({ type: 'warning', host, message }),
    signal,
  })
  return { local, shelves: hostStorage, vault, replica }
}

/** Returns the vault for the inventory's passphrase. `others` are further passphrases that may open a state. */
export function vaultIn(
  { cluster, reveal }: Pick<FetchingSession, 'cluster' | 'reveal'>,
  others?: Parameters<typeof vaultOf>[2],
): Vault {
  const passphrase = passphraseOverride ?? passphraseFrom(cluster.state?.passphrase, reveal)
  if (passphrase === undefined) throw new Error('the inventory has no state')
  return vaultOf(passphrase, cluster.name, others)
}

let passphraseOverride: Passphrase | undefined

/**
 * Makes the rest of this process use the passphrase from the command line. In `state restore`, the new controller may
 * still lack the source that the inventory names.
 */
export function overridePassphrase(passphrase: Passphrase): void {
  passphraseOverride = passphrase
}

/** Marks an inventory as applied by this user, now, and adds the previous one to the digests of its predecessors. */
export function markAppliedNow(inventory: WrittenInventory, before: AppliedInventory | undefined): AppliedInventory {
  const digests = before === undefined ? [] : [...(before.earlier ?? []), digestOfValues(sharedValues(before))]
  const earlier = [...new Set(digests)].slice(-longestHistory)
  return { ...inventory, by: administratorAtHost(), at: new Date().toISOString(), earlier }
}

/** Reads which state each host has, and takes a newer one. */
export async function fetchNewer({ local, shelves, replica }: SharedStateParts, emit: Emit): Promise<void> {
  // Another run on this machine is changing the cluster, and keeps the local files up to date.
  if (local.isInUse()) return
  for (const [host, id] of await shelves.readIds()) replica.held.set(host, id)
  reportFetched(emit, await replica.fetch())
}

export function reportFetched(emit: Emit, fetched: Fetched | undefined): void {
  if (fetched === undefined) return
  const { state, aside } = fetched
  const old = aside === undefined ? '' : `; the previous files of pki/ differed, and are in ${aside}`
  emit({ type: 'note', message: `fetched the shared ${entryText(state)}${old}` })
}
