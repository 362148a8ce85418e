import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { maintainTimerFiles } from '#deployed/maintain-timer.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { managesTokens } from '#features/auth/api.ts'
import { newestRecord } from '#features/maintain/api.ts'
import type { Cluster, Machine, Node } from '#inventory/model.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { appliedCluster } from '#session/applied.ts'
import type { Session } from '#session/session.ts'

/** The hosts whose members are being removed. */
export interface LeavingHosts {
  hosts: readonly Node[]
  /** The state before they are cleaned up. */
  observed: ObservedState
  /** The whole cluster is removed. The next one gets a new key for login tokens, so that key needs no change. */
  endsCluster: boolean
}

/**
 * Hosts that leave a cluster may keep secrets on their disks. Returns a warning with the secrets that only the user can
 * change. It also looks at the inventory that was applied last, because the user may have deleted a secret together
 * with the node. So call it before the run records the current inventory as applied.
 */
export async function readKnownSecrets(
  { cluster, state }: Pick<Session, 'cluster' | 'state'>,
  leaving: LeavingHosts,
): Promise<Problem[]> {
  if (leaving.hosts.length === 0) return []
  const store = await state.openPki()
  const { cluster: lastApplied } = await appliedCluster(cluster, store)
  const next = secretsToChange([cluster, lastApplied], { ...leaving, hasAdoptedCa: hasAdoptedCa(store) })
  if (next.length === 0) return []
  const names = [...new Set(leaving.hosts.map(({ name }) => name))].join(', ')
  const message = 'the disks there may still have secrets that only you can change; do so unless you trust those disks'
  return [warningOn(names, { code: 'secrets-to-change', message, next })]
}

/**
 * Returns one line for each secret, which says how to change it. `inventories` has the current one, then earlier ones.
 */
export function secretsToChange(
  inventories: readonly [Cluster, ...Cluster[]],
  { hosts, observed, endsCluster, hasAdoptedCa: isCaAdopted }: LeavingHosts & { hasAdoptedCa: boolean },
): string[] {
  const [cluster] = inventories
  const backupSecrets = new Set(inventories.flatMap(({ backup }) => Object.keys(backup?.secrets ?? {})))
  // The clients whose certificate and key etcd-deploy has copied (delivered) to one of these hosts.
  const clients = new Set(
    inventories
      .flatMap(({ deliveries = [] }) => deliveries)
      .filter(({ machine }) => hosts.some((host) => isHostOf(host, machine)))
      .map(({ client }) => client),
  )
  const rotateCa = suggest`rotate-certs --ca`
  return [
    backupSecrets.size > 0 &&
      `backup.secrets (${[...backupSecrets].join(', ')}): replace each at its service (restic: a new repository) and in its source, then: ${suggest`up`}`,
    cluster.auth?.root !== undefined && `auth.root.password: put a new one into its source, then: ${suggest`up`}`,
    cluster.auth !== undefined &&
      !endsCluster &&
      managesTokens(cluster) &&
      `the key of login tokens: ${suggest`auth rotate-key`}`,
    ...[...clients].map(
      (client) =>
        `the key of the client ${client}: ${suggest`certs revoke ${client}`}, then for its other machines: ${suggest`up`}`,
    ),
    hosts.some((host) => runsMaintain(cluster, host, observed)) &&
      `pki/, the SSH key and the secrets of its maintain timer: move the timer with ${suggest`maintain --uninstall`} there and ${suggest`maintain --install`} elsewhere, then see ${manual('docs/shared-state.md#when-an-administrator-leaves')}`,
    cluster.state !== undefined &&
      `the passphrase of the shared state, if it can be guessed: ${suggest`state passphrase`}, then put the new one into its source, and run: ${rotateCa}`,
    isCaAdopted && `the key of the adopted CA, if the previous tool kept it there: ${rotateCa}`,
  ].filter((line) => line !== false)
}

function isHostOf({ name, peer, client, ssh }: Node, machine: Machine): boolean {
  if (machine.name === name || [peer.address, client.address].includes(machine.ssh.host)) return true
  return machine.ssh.host === ssh.host && machine.ssh.port === ssh.port
}

/**
 * Whether this host runs the timer of `maintain`, and so has an administrator's secrets. The timer's file is not seen
 * if it is a user unit or the host is unreachable, so also compare with the machine that the last run has recorded.
 */
function runsMaintain(cluster: Cluster, { name, peer, ssh }: Node, observed: ObservedState): boolean {
  const hostState = reached(observed, name)
  if (hostState?.files.has(maintainTimerFiles(cluster).timer) === true) return true
  const controller = newestRecord(cluster, observed)?.schedule?.controller
  if (controller === undefined) return false
  const names = [name, peer.address, ssh.host, ...(hostState?.hostNames ?? [])]
  return names.some((each) => each.split('.')[0] === controller.split('.')[0])
}

/**
 * Whether the cluster still trusts a CA that `adopt` has taken over from another tool, which may have kept its key on
 * the hosts. Two other CAs look imported, but no host ever had their key: that of a `pki/` that was lost and rebuilt
 * from the hosts (`takenBack`), and the external CA of `tls.signer` (`isSigner`).
 */
function hasAdoptedCa(store: PkiStore | undefined): boolean {
  if (store === undefined || store.records.takenBack.length > 0) return false
  return store.authorities.some(
    ({ generation, imported, isSigner }) =>
      imported === true &&
      isSigner !== true &&
      store.trusted.includes(generation) &&
      store.issued.some(({ adopted, ca }) => adopted === true && ca === generation),
  )
}
