import { suggest } from '#base/suggest.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { backupObstacles } from '#features/backups/api.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { leafPath } from '#pki/files.ts'
import { warnOfAlarms, reportEndpoints } from '#session/print-cluster.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'

/** Prints how clients reach the cluster, and warns about alarms, keys of the v2 API and missing backups. */
export const reportCluster: FollowUp = {
  async apply(session, _, observed) {
    const { cluster, emit } = session
    reportEndpoints(emit, cluster)
    const command = suggest`endpoints --for etcdctl`
    for (const message of await clientCertificates(session)) emit({ type: 'note', message })
    emit({
      type: 'note',
      message: `to print the settings for etcdctl, kube-apiserver, kubeadm or k3s, run: ${command}`,
    })
    warnOfAlarms(session, observed)
    warnOfV2Keys(session, observed)
    for (const obstacle of backupObstacles(cluster, observed)) emit({ type: 'warning', ...obstacle })
  },
}

/** Returns a note with the path of each client certificate in `tls.clients` that the user must copy. */
async function clientCertificates({ cluster, state }: Session): Promise<string[]> {
  const names = cluster.tls.mode === 'off' ? [] : Object.keys(cluster.tls.clients)
  if (names.length === 0) return []
  const store = await state.openPki()
  if (store === undefined) return []
  return names.flatMap((name) => {
    // `pki/` was lost and rebuilt from the hosts, without its revocations. Such a client gets no certificate
    // automatically.
    if (store.withheld.includes(name))
      return [
        `client certificate ${name}: withheld, as the lost pki/ may have revoked it; to issue one: ${suggest`certs issue ${name}`}`,
      ]
    if (isClientRevoked(store, { name, kind: 'client' }))
      return [`client certificate ${name}: revoked; issue a new one with: ${suggest`certs issue ${name}`}`]
    // With a delivery, etcd-deploy itself copies the files to the client's machines.
    if (cluster.deliveries?.some(({ client }) => client === name) === true) return []
    const leaf = store.leaf(name, 'client')
    return leaf === undefined
      ? []
      : [`client certificate ${name}: ${leafPath(store.folder, leaf)} (its key is in the same directory)`]
  })
}
