import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { revocationListFiles } from '#desired/certificate-requests.ts'
import { revokingUnused } from '#desired/cluster-pki.ts'
import { differing, putFiles } from '#desired/file.ts'
import { unwantedKeys } from '#desired/unused-keys.ts'
import { task } from '#engine/task.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { holdsIn } from '#observe/holds.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { revocationListOn } from '#observe/revocation-list.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { holderName } from '#pki/own-client.ts'
import { isAutomatic, revokedByUser } from '#pki/revocation/by-user.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { IssuedLeaf, Revocation } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { certificateLabels, unwantedKeyWarnings } from '#preflight/certificates/unwanted-keys.ts'
import { operationNodes } from '#preflight/typed-operation.ts'
import { recordNewRevocations } from '#steps/revocation-record.ts'
import type { Session } from '../session.ts'
import { withLocks } from '../with-locks.ts'
import { applyWave } from './apply.ts'

/**
 * Revokes the member and admin certificates that no member's host uses any more, and installs the new revocation list.
 * No member restarts. `leaving` is the node that the command has just removed. If such keys stay valid, this warns and
 * returns false instead of throwing: the command's own work is done by now, and may have been a repair.
 */
export async function revokeUnusedKeys(
  session: Session,
  observed: ObservedState,
  leaving?: NodeName,
): Promise<boolean> {
  const { cluster, emit, signal } = session
  const store = cluster.tls.mode === 'off' ? undefined : await session.state.openPkiToSign()
  if (store === undefined) return true
  // A repair can run while a `member add` is suspended. Its session lacks that new node, whose keys must stay valid.
  const joining = operationNodes(await session.state.record.read()).filter((name) => name !== leaving)
  const unused = store.canSignCrl ? unwantedKeys(cluster, store, observed, joining).unused : []
  // A run that was interrupted may have revoked keys in `pki/`, but not on the hosts.
  const hasWork = unused.length > 0 || hostsLackingRevocations(cluster, store, observed).length > 0
  try {
    if (unused.length > 0) await store.proveKey()
    if (hasWork) await withLocks(session, (locked) => revokeEverywhere(locked, store, unused, observed))
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    const which = unused.length === 0 ? '' : ` (${certificateLabels(unused)})`
    emit({
      type: 'warning',
      code: 'keys-not-revoked',
      host: error.host,
      message: `certificates that no member uses may still be accepted${which}: ${error.message}`,
      next: [...error.next, `then revoke them: ${suggest`up`}`],
    })
    return false
  }
  // A held member gets the new list before it starts.
  const holds = holdsIn(cluster, observed)
  const unreachable = cluster.nodes.filter(({ name }) => hasWork && !reached(observed, name) && !holds.has(name))
  for (const { name } of unreachable)
    emit({
      type: 'warning',
      code: 'keys-not-revoked',
      host: name,
      message: 'its host could not be reached, so this member still accepts the revoked certificates',
      next: [`once it answers: ${suggest`up`}`],
    })
  const warnings = unwantedKeyWarnings(store, unwantedKeys(cluster, store, observed, joining))
  for (const warning of warnings) emit({ type: 'warning', ...warning })
  // An unreachable member keeps the old list. That does no harm if its host is dead, so such a host is no failure.
  return warnings.length === 0 && unreachable.every(({ name }) => mayBeLost(cluster, name, observed))
}

async function revokeEverywhere(
  session: Session,
  store: PkiStore,
  unused: readonly IssuedLeaf[],
  observed: ObservedState,
): Promise<void> {
  const { cluster, emit } = session
  const now = new Date()
  const revocations = unused.map((leaf): Revocation => {
    const isReplaced = store.leaf(leaf.name, leaf.kind, leaf.ca)?.serial !== leaf.serial
    return {
      serial: leaf.serial,
      revokedAt: now.toISOString(),
      reason: isReplaced ? 'superseded' : 'cessationOfOperation',
    }
  })
  if (revocations.length > 0)
    await task(emit, { id: `t-${revokingUnused}`, what: revokingUnused }, () =>
      store.revoke(revocations, crlTimes(cluster, now)),
    )

  const files = revocationListFiles(cluster, store)
  const desired = { cluster, revokedByUser: revokedByUser(store) }
  const wave = hostsLackingRevocations(cluster, store, observed).flatMap((name) => [
    ...recordNewRevocations(desired, observed, name),
    putFiles(observed, name, 'install the revocation list', files),
  ])
  const [failure] = await applyWave(session, wave, 1)
  if (failure !== undefined) throw failure
  for (const { host } of wave) session.changed.add(host)

  const names = cluster.nodes.map(({ name }) => name)
  // The nodes that held these keys and have left. A holder whose name begins with `@`, such as the controller, is no
  // node.
  const former = [...new Set(unused.map(holderName))].filter((name) => !name.startsWith('@') && !names.includes(name))
  if (former.length > 0) emit({ type: 'note', message: `the keys of ${former.join(', ')} are revoked` })
}

/**
 * The hosts whose revocation list lacks one of etcd-deploy's own revocations (`isAutomatic`). Those that the user has
 * asked for do not count here, and neither do hosts without a list.
 */
function hostsLackingRevocations(cluster: Cluster, store: PkiStore, observed: ObservedState): NodeName[] {
  const { peerCrl } = layoutOf(cluster)
  const files = revocationListFiles(cluster, store)
  return cluster.nodes.flatMap(({ name }) => {
    const host = reached(observed, name)
    if (host?.files.has(peerCrl) !== true || differing(host, files).length === 0) return []
    const listed = new Set(revocationListOn(host, peerCrl)?.revoked.map(({ serial }) => serial))
    const automatic = new Set(store.revoked.filter(isAutomatic).map(({ serial }) => serial))
    const lacksOne = readCrl(store.crl()).revoked.some(({ serial }) => automatic.has(serial) && !listed.has(serial))
    return lacksOne ? name : []
  })
}
