import type { LocatedRecord } from '#engine/located-record.ts'
import { asWarnings } from '#engine/problem.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import type { ObservedState } from '#observe/state.ts'
import { restorationOf } from '../restore/recorded.ts'
import {
  isRaised,
  reportDeadHosts,
  reportNewCluster,
  reportOpenOperation,
  restartClientsTask,
} from '../restore/report.ts'
import { revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import type { RestoreSource } from './source.ts'
import { finishWithUndo } from './undo.ts'

export async function reportRestore(
  situation: Situation,
  record: LocatedRecord,
  source: RestoreSource & RestoredBy,
  observed: ObservedState,
): Promise<void> {
  const { session } = situation
  const { cluster, emit } = session
  const { revision } = source.snapshot
  reportNewCluster(session, record.operation)
  emit({
    type: 'note',
    message: `the cluster has the data of ${source.from}${revisionsText(revision, observed)}`,
    task: restartClientsTask(situation.gone),
  })
  if (!isRaised(revision ?? 0, observed))
    emit({
      type: 'warning',
      message: `etcd ${cluster.version} cannot raise the revision, so clients that keep watching miss changes without an error`,
    })
  reportDeadHosts(session, asWarnings(await finishWithUndo(situation, restorationOf(record.operation), source)))
  reportOpenOperation(situation, record)
}
