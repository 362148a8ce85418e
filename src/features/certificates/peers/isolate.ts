import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { needsPeerName } from '#desired/peer-port.ts'
import { isSignedElsewhere } from '#desired/signed-certificates.ts'
import { refusal, warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import type { PkiStore } from '#pki/store.ts'
import { peerPortProblems } from '#preflight/certificates/peer-port.ts'
import { takeBackAdvice } from '#preflight/certificates/pki-match.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { signPeerNames } from '../signer/peer-names.ts'

/**
 * etcd checks no roles at the peer port. Peer isolation keeps clients away from it, by admitting only certificates with
 * a common name that is reserved for members. Returns whether `preparePeerIsolation` will make a restart of all members
 * necessary.
 */
export function isPeerIsolationDue(cluster: Cluster, store: PkiStore | undefined): boolean {
  return cluster.tls.mode !== 'off' && needsPeerName(cluster, store)
}

/**
 * Refuses if the peer certificates cannot be replaced now. Warns if `adopt --revert` becomes impossible, or if the peer
 * port will still admit others than members.
 */
export function checkPeerIsolation(cluster: Cluster, store: PkiStore | undefined): Problem[] {
  if (!isPeerIsolationDue(cluster, store)) return peerPortProblems(cluster, store)
  // The normal case: new peer certificates can be signed.
  if (store?.canSign('peer') !== false) {
    const message =
      'once the peer port admits only members, adopt --revert is refused: it would reject the previous certificates'
    return preventsAdoptRevert(store) ? [warningOn(cluster.name, { message })] : []
  }
  return refusal({
    message:
      'members need new peer certificates to keep clients away from the peer port, but the key of the CA is lost',
    next: `replace the CA first, without downtime: ${suggest`rotate-certs --ca`}`,
  })
}

/**
 * Whether peer isolation would make `adopt --revert` impossible. That command returns members to the tool that set them
 * up, with their previous (`adopted`) certificates, which lack the reserved name.
 */
export function preventsAdoptRevert(store: PkiStore | undefined): boolean {
  return store?.issued.some(({ adopted, ca }) => adopted === true && store.trusted.includes(ca)) === true
}

/**
 * Gives all members peer certificates with the reserved name, without a restart. Only then does `pki/` record that
 * members must require this name, from the next rolling restart on. So an interruption leaves a state from which any
 * command can continue. The session must have all members, and no other nodes.
 */
export async function preparePeerIsolation(
  session: Session,
  options: ChangeOptions,
  change: Omit<ChangeRun, 'scope'> = {},
): Promise<void> {
  const { cluster } = session
  const store = await openStore(session)
  if (!needsPeerName(cluster, store)) return
  if (cluster.tls.mode !== 'off') {
    // Get all that signing needs before `pki/` changes: the key of the CA, and the certificates of an external signer.
    await store.proveKey()
    if (isSignedElsewhere(store, { kind: 'peer' })) await signPeerNames(cluster, store, await observeHosts(session))
    // `pki/` records two stages. From `issued` on, new peer certificates get the reserved name, and the run below
    // installs them. From `required` on, members admit no other name.
    await store.setPeerName('issued')
    const { namePeers } = await import('../../../../playbooks/isolate-peers.ts')
    const { observed } = await runStages(session, namePeers.stages, options, { ...change, scope: singleChange })
    refuseUnnamed(cluster, observed)
  }
  await (await openStore(session)).setPeerName('required')
}

async function openStore({ state, cluster }: Session): Promise<PkiStore> {
  const store = await state.openPkiToSign()
  if (store !== undefined) return store
  throw refusedError({
    message: `${cluster.pki.dir} contains no certificates of ${cluster.name}`,
    next: ['copy the directory pki/ from the controller that created the cluster', takeBackAdvice()],
  })
}

/**
 * Throws if a member's peer certificate lacks the reserved name. After their restart, the others would reject that
 * member.
 */
function refuseUnnamed(cluster: Cluster, observed: ObservedState): void {
  const lacking = cluster.nodes.filter(({ name }) => {
    const hostState = reached(observed, name)
    // `found` is set for a member that another tool has set up, and that does not use our files.
    const [certificate] =
      hostState === undefined || hostState.found ? [] : certificatesInHostFile(hostState, layoutOf(cluster).peerCert)
    return certificate?.name.cn !== reservedPeerName(cluster.name)
  })
  if (lacking.length === 0) return
  throw new DeployError({
    message: `the peer port still admits clients, because members lack their new peer certificates: ${lacking.map(({ name }) => name).join(', ')}`,
    next: [`see why with: ${suggest`status`}`, 'then run the same command again'],
  })
}
