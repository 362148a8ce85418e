import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { refusal, refusalOn, type Problem } from '#engine/problem.ts'
import { quotaOf } from '#etcd/quota.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { bytesText } from '#ui/units.ts'
import type { Preview } from './preview.ts'
import { batchBytesOf, type Limits } from './write.ts'

/** The lowest limits of the members. Larger transactions than etcd's default would only delay other clients. */
export function limitsOf(observed: ObservedState): Limits {
  const lowest = (variable: string, otherwise: number): number =>
    Math.min(
      ...reachedHosts(observed).flatMap(([, { process }]) =>
        process === undefined ? [] : [Number(process.environment[variable]) || otherwise],
      ),
    )
  return {
    operations: Math.min(128, lowest('ETCD_MAX_TXN_OPS', 128)),
    requestBytes: lowest('ETCD_MAX_REQUEST_BYTES', 1.5 * 2 ** 20),
  }
}

/**
 * Refuses if etcd has an alarm, or if the writes would exceed a member's quota. `historyRevision` is the revision that
 * is restored, if it comes from etcd's history, which a compaction would delete.
 */
export function checkRoomForKeys(
  observed: ObservedState,
  growthBytes: number,
  historyRevision: number | undefined,
): Problem[] {
  const alarms = activeAlarms(observed).map(({ kind }) => kind)
  if (alarms.includes('CORRUPT'))
    return refusal({
      message: 'etcd has the alarm CORRUPT, and accepts no writes',
      next: `repair the cluster first: ${suggest`status`} lists the steps`,
    })
  const next = [
    ...(historyRevision === undefined
      ? []
      : [
          `a compaction deletes the old keys, so save them first: ${suggest`snapshot save before.db`}`,
          `later restore from there, with --from before.db --revision ${historyRevision}`,
        ]),
    `free space with ${suggest`space --reclaim`}, or raise the setting quota-backend-bytes and run ${suggest`up`}`,
  ]
  const code = 'keys-exceed-quota'
  if (alarms.includes('NOSPACE'))
    return refusal({ code, message: 'etcd has the alarm NOSPACE, and accepts no writes', next })
  for (const [name, { etcd, process }] of reachedHosts(observed)) {
    const { dbSizeBytes = 0, dbSizeInUseBytes = dbSizeBytes } = etcd?.status ?? {}
    const quotaBytes = quotaOf(process?.environment['ETCD_QUOTA_BACKEND_BYTES']) ?? Infinity
    if (etcd?.status === undefined || Math.max(dbSizeBytes, dbSizeInUseBytes + growthBytes) < quotaBytes) continue
    return refusalOn(name, {
      code,
      message: `the keys need about ${bytesText(growthBytes)}, and etcd would stop all writes at its quota`,
      tried: 'compare the size of the database with its quota',
      answered: `${bytesText(dbSizeInUseBytes)} of ${bytesText(quotaBytes)} are in use`,
      next,
    })
  }
  return []
}

/** The warnings that the user sees before confirming. */
export function cautions(preview: Preview, limits: Limits, hasPauses: boolean): string[] {
  const { count, requestBytes, largestRequestBytes, mayLackOwners } = preview
  const isOneTransaction = count === 1 || (count <= limits.operations && requestBytes <= batchBytesOf(limits))
  return [
    (hasPauses || !isOneTransaction) &&
      'the restore is not atomic: it needs several transactions, so clients see the keys change one batch after the other',
    largestRequestBytes > limits.requestBytes &&
      `the largest keys may not fit into a transaction, as max-request-bytes is ${bytesText(limits.requestBytes)}: those are written alone, if etcd accepts them`,
    mayLackOwners &&
      `the controllers of Kubernetes act on restored objects at once, and delete those whose owner is missing: see ${manual('docs/undo.md')}`,
  ].filter((line) => line !== false)
}
