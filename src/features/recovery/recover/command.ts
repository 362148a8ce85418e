import type { ExitCode } from '#base/errors.ts'
import { recoverName } from '../operation-names.ts'
import { runRestoration, type RestorationOptions } from '../restore/run.ts'
import { isAfterLostRestore } from './after-lost-restore.ts'
import { newestData } from './newest-data.ts'

export interface RecoverOptions extends RestorationOptions {
  from?: string
  clusterId?: string
  /** False after `--no-journal`. */
  journal?: boolean
}

/**
 * Replaces a cluster that has lost its quorum with a new one, which is restored from the newest data. etcd's
 * `--force-new-cluster` is not used: it keeps the cluster ID, and some releases drop applied entries with it (etcd
 * issue 14009).
 */
export function recover(options: RecoverOptions): Promise<ExitCode> {
  return runRestoration(options, {
    command: recoverName,
    name: recoverName,
    source: options.from,
    replaces: true,
    startsOver: (session, beforeRun, store) => isAfterLostRestore(session, options, beforeRun, store),
    choose: (planning) => newestData(planning, options),
  })
}
