import type { ExitCode } from '../../../base/errors.ts'
import { observeHosts } from '../../../observe/hosts.ts'
import { runOperation, type OperationOptions } from '../../../session/operation/run.ts'
import { keepingOldCluster, remainderOf } from '../restore/old-cluster.ts'
import { withSession } from '../../../session/session.ts'
import { planRecovery } from './plan.ts'
import { recoverName } from '../operation-names.ts'

export interface RecoverOptions extends OperationOptions {
  /** Names of members, separated by commas. */
  gone?: string
  from?: string
  skipHashCheck?: true
}

/**
 * Replaces a cluster that has lost its quorum with a new one, which is restored from the newest data. etcd's `--force-new-cluster` is not
 * used: it keeps the cluster ID, and some releases drop applied entries with it (etcd issue 14009).
 */
export function recover(options: RecoverOptions): Promise<ExitCode> {
  const name = recoverName
  return withSession({ command: name, countsMembers: true }, options, (session) =>
    runOperation(session, options, {
      name,
      cancellation: keepingOldCluster(session),
      observe: () => observeHosts(session),
      suspend: remainderOf,
      decide: (found) => planRecovery(session, options, found),
    }),
  )
}
