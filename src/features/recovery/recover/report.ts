import type { LocatedRecord } from '#engine/located-record.ts'
import type { ObservedState } from '#observe/state.ts'
import { onThisController } from '../on-hosts/keep-copy.ts'
import { restorationOf } from '../restore/recorded.ts'
import {
  finishOnController,
  isRaised,
  reportDeadHosts,
  reportNewCluster,
  reportOpenOperation,
  restartClientsTask,
} from '../restore/report.ts'
import { revisionsText } from '../restore/revision.ts'
import { membersWithoutData, type Situation } from '../restore/situation.ts'

export async function reportRecovery(
  situation: Situation,
  record: LocatedRecord,
  observed: ObservedState,
): Promise<void> {
  const { session } = situation
  const { cluster, emit } = session
  const recorded = restorationOf(record.operation)
  const { label = '', revision = 0, file } = recorded.source ?? {}
  reportNewCluster(session, record.operation)
  emit({
    type: 'note',
    message: `the new cluster has the data of ${label}${revisionsText(revision, observed)}${file === undefined ? '' : `; the snapshot is ${file}`}`,
  })
  emit({
    type: 'warning',
    message: `the last writes that ${membersWithoutData(situation).join(', ') || 'the old cluster'} acknowledged may be missing${isRaised(revision, observed) ? '' : `, and watchers do not notice it, as etcd ${cluster.version} cannot raise the revision`}`,
    next: [restartClientsTask(situation.gone)],
    task: restartClientsTask(situation.gone),
  })
  const { saved, ofGone } = await finishOnController(
    situation,
    recorded.copy && onThisController(session, recorded.copy),
  )
  if (saved !== undefined) emit({ type: 'note', message: `snapshot saved: ${saved}` })
  reportDeadHosts(session, ofGone)
  reportOpenOperation(situation, record)
}
