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
import { HostShelves } from '../hosts/shelves.ts'
import type { AppliedInventory, WrittenInventory } from '../inventory.ts'
import { LocalCopy } from '../local/copy.ts'
import { digestOfValues, sharedValues } from '../standing/values.ts'
import { Replica, type Fetched } from '../sync/replica.ts'

/** The state of one cluster on its controller and its hosts. */
export interface Parts {
  local: LocalCopy
  shelves: HostShelves
  vault: Vault
  replica: Replica
}

export function partsOf(
  session: FetchingSession & { fence?: Fence },
  command: string,
  vault = vaultIn(session),
): Parts {
  const { cluster, state, emit, signal } = session
  const local = new LocalCopy(cluster, state.recordPath)
  const shelves = new HostShelves({ ...session, timeoutMs: commandTimeout(cluster) }, sharedStatePath(cluster))
  const replica = new Replica({
    cluster: cluster.name,
    size: cluster.nodes.length,
    local,
    shelves,
    vault,
    author: { by: administratorAtHost(), command },
    warn: (host, message) => emit({ type: 'warning', host, message }),
    signal,
  })
  return { local, shelves, vault, replica }
}

export function vaultIn(
  { cluster, reveal }: Pick<FetchingSession, 'cluster' | 'reveal'>,
  others?: Parameters<typeof vaultOf>[2],
): Vault {
  const passphrase = lent ?? passphraseFrom(cluster.state?.passphrase, reveal)
  if (passphrase === undefined) throw new Error('the inventory has no state')
  return vaultOf(passphrase, cluster.name, others)
}

let lent: Passphrase | undefined

/** `state restore` uses its command line's passphrase, as a new controller may still lack the inventory's source. */
export function lendPassphrase(passphrase: Passphrase): void {
  lent = passphrase
}

export function appliedNow(inventory: WrittenInventory, before: AppliedInventory | undefined): AppliedInventory {
  const digests = before === undefined ? [] : [...(before.earlier ?? []), digestOfValues(sharedValues(before))]
  const earlier = [...new Set(digests)].slice(-longestHistory)
  return { ...inventory, by: administratorAtHost(), at: new Date().toISOString(), earlier }
}

/** Reads which state each host has, and takes a newer one. */
export async function fetchNewer({ local, shelves, replica }: Parts, emit: Emit): Promise<void> {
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
