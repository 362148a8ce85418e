import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState, ReachedHost } from '#observe/state.ts'
import { finishLine, progressOnHosts, type ChangesSoFar, type RecordedOperation } from '#session/operation/recorded.ts'
import { isHttps, enablingTls, tlsStageOfOthers } from './tls-stages.ts'

export const recordedTlsEnable = {
  stages: async () => {
    const { default: playbook } = await import('../../../../playbooks/tls-enable.ts')
    return { stages: playbook.stages, running: enablingTls }
  },
  progress: tlsOf,
  joining: ({ cluster }, _, others) => Promise.resolve({ change: tlsStageOfOthers(cluster, others) }),
} satisfies RecordedOperation

function tlsOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  return progressOnHosts(
    cluster,
    observed,
    (hostState) => usesTls(cluster, hostState),
    (names) => ({
      why: `${names} already uses TLS, and there is no way back to http`,
      next: [finishLine(operation)],
    }),
  )
}

function usesTls(cluster: Cluster, { process, files }: ReachedHost): boolean {
  const written = envValues(files.get(layoutOf(cluster).env)?.text ?? '')
  const urls = [process?.environment, written].flatMap(
    (values) => values?.['ETCD_LISTEN_CLIENT_URLS']?.split(',') ?? [],
  )
  return urls.some(isHttps)
}
