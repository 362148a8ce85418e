import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { finishLine, progressOnHosts, type RecordedOperation } from '#session/operation/recorded.ts'
import { readAdopted } from './adopted.ts'
import { adopting } from './change.ts'

export const recordedAdoption = {
  stages: async () => {
    const { default: playbook } = await import('../../../playbooks/adopt.ts')
    return { stages: playbook.stages, running: adopting }
  },
  progress: (cluster, operation: OperationRecord, observed) =>
    progressOnHosts(
      cluster,
      observed,
      (hostState) => readAdopted(cluster, hostState) !== undefined,
      (names) => ({
        why: `${names} is converted already`,
        next: [
          finishLine(operation),
          `or return it to its previous tool: ${suggest`adopt --revert ${names.replaceAll(', ', ',')}`}`,
        ],
      }),
    ),
} satisfies RecordedOperation
