import { refusedError } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { rotationName } from '#features/certificates/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { hasQuorum } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isSameCa, type Certificate } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'
import type { TrustedCas } from '#pki/takeback/generations.ts'
import type { HostsPki } from '#pki/takeback/rebuild.ts'

/**
 * Refuses to change a `pki/` that belongs to another cluster. A different cluster ID is accepted if the CA is known,
 * because a restore changes the ID but not the CA.
 */
export function refuseOtherPki(store: PkiStore | undefined, clusterId: string, trusted: readonly TrustedCas[]): void {
  if (store === undefined) return
  // `formed` is the cluster that this `pki/` serves now, and `closed` has those that it has served before.
  const { formed, closed } = store.records
  const isUnused = formed === undefined && closed.length === 0
  const isRestored =
    closed.every((each) => each.clusterId !== clusterId) && trusted.some(({ peer }) => store.knowsCa(peer))
  if (formed?.clusterId === clusterId || isUnused || isRestored) return
  throw refusedError({
    code: 'pki-of-another',
    message: `${store.folder} belongs to another cluster than the hosts, which have the ID ${clusterId}`,
    next: [
      'correct tls.pki.dir, or the addresses of the nodes',
      `or move that directory away, and take the cluster back without it: ${suggest`adopt --convert`}`,
    ],
  })
}

/**
 * Whether the hosts have certificates. The inventory cannot tell, as `tls enable` may have just begun. Throws if they
 * have some although the inventory turns TLS off.
 */
export function usesTls(cluster: Cluster, observed: ObservedState): boolean {
  const hasCas = reachedHosts(observed).some(
    ([, hostState]) => certificatesInHostFile(hostState, layoutOf(cluster).peerCa).length > 0,
  )
  if (!hasCas || cluster.tls.mode !== 'off') return hasCas
  throw refusedError({
    message: "the hosts have certificates, but the inventory sets tls.mode to 'off'",
    next: `correct the inventory, or write it again from the hosts: ${suggestAsIs`adopt ADDRESS --out FILE`}`,
  })
}

/**
 * If server and client certificates have different CAs, the cluster used `tls.signer`. Refuses an inventory that lacks
 * this signer, because the members' settings depend on it. `present` has the CAs in use, and `lost` those with which
 * the controller cannot sign.
 */
export function refuseMissingSigner({ present }: HostsPki, lost: readonly Certificate[]): void {
  if (isSameCa(present.server, present.client) || !lost.some((ca) => isSameCa(ca, present.server))) return
  throw refusedError({
    message: `the server certificates are of the CA ${JSON.stringify(present.server.subject)}, which the inventory does not name`,
    next: "set tls.signer to that CA, with for: ['server'], then run the same command again",
  })
}

/**
 * A takeback rebuilds the lost `pki/` from the hosts, and then updates the hosts. Returns why the second part cannot
 * run now. `pki/` is rebuilt anyway, because the repair of the cluster needs it. `other` is another unfinished
 * operation.
 */
export function obstacleToChanges(
  cluster: Cluster,
  observed: ObservedState,
  { present, leaves }: HostsPki,
  other: OperationRecord | undefined,
): { message: string; next: string } | undefined {
  const because = (why: string, next: string) => ({
    message: `pki/ is rebuilt, but no host was changed, as ${why}`,
    next,
  })
  if (other !== undefined && other.name !== rotationName)
    return because(`${other.name} is unfinished`, `finish it: ${finishCommand(other)}`)
  const expiries = [...Object.values(present), ...leaves.map(({ certificate }) => certificate)].map(
    ({ notAfter }) => notAfter,
  )
  if (expiries.some((expiry) => expiry <= new Date()))
    return because('certificates have expired', `renew them: ${suggest`rotate-certs`}`)
  return hasQuorum(cluster, observed)
    ? undefined
    : because('the cluster has no quorum', `repair it: ${suggest`status`}`)
}
