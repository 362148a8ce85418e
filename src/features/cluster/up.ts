import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { noteOfRenewal } from '#features/maintain/api.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { leafPath } from '#pki/files.ts'
import { afterRun } from '#session/after-run.ts'
import { forgetStopped, reportGone } from '#session/forget-ended.ts'
import { insideEtcd } from '#session/inside-etcd.ts'
import type { ChangeOptions } from '#session/options.ts'
import { warnOfAlarms, reportEndpoints } from '#session/print-cluster.ts'
import { withSession } from '#session/session.ts'
import type { Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'

export function up(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'up' }, options, async (session) => {
    const { default: playbook } = await import('../../../playbooks/up.ts')
    const gone = await forgetStopped(session)
    const inside = await insideEtcd(session)
    for (const part of inside) await part.check(session)
    const { observed } = await runStages(session, playbook.stages, options)
    try {
      for (const part of inside) await part.apply(session, options, observed)
    } catch (error) {
      // The members have their new certificates, so the clients must get theirs nevertheless.
      if (!session.signal.aborted) await afterRun(session, options, 'nothing')
      throw error
    }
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
    await afterRun(session, options, 'failures')
    reportGone(session, gone)
    await noteOfRenewal(session)
    return exitCode.done
  })
}

/** Returns a note with the path of each client certificate in `tls.clients` that the user must copy. */
async function clientCertificates({ cluster, state }: Session): Promise<string[]> {
  const names = cluster.tls.mode === 'off' ? [] : Object.keys(cluster.tls.clients)
  if (names.length === 0) return []
  const store = await state.openPki()
  if (store === undefined) return []
  return names.flatMap((name) => {
    if (isClientRevoked(store, { name, kind: 'client' }))
      return [`client certificate ${name}: revoked; issue a new one with: ${suggest`certs issue ${name}`}`]
    if (cluster.deliveries?.some(({ client }) => client === name) === true) return []
    const leaf = store.leaf(name, 'client')
    return leaf === undefined
      ? []
      : [`client certificate ${name}: ${leafPath(store.folder, leaf)} (its key is in the same directory)`]
  })
}
