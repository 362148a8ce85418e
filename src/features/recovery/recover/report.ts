import type { ObservedState } from '#observe/state.ts'
import { reportFormerMembers } from '#session/forget-former-members.ts'
import { onThisController } from '../on-hosts/keep-copy.ts'
import { namesOf } from '../restore/members.ts'
import type { Restoration } from '../restore/recorded.ts'
import { finishOnController, isRaised, reportNewCluster } from '../restore/report.ts'
import { revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'

export async function reportRecovery(
  situation: Situation,
  recorded: Restoration,
  observed: ObservedState,
): Promise<void> {
  const { session } = situation
  const { cluster, emit } = session
  const { label = '', revision = 0, file } = recorded.source ?? {}
  reportNewCluster(session, recorded)
  emit({
    type: 'note',
    message: `the new cluster has the data of ${label}${revisionsText(revision, observed)}${file === undefined ? '' : `; the snapshot is ${file}`}`,
  })
  emit({
    type: 'warning',
    message: `the last writes that ${namesOf(recorded.gone).join(', ') || 'the old cluster'} acknowledged may be missing${isRaised(revision, observed) ? '' : `, and watchers do not notice it, as etcd ${cluster.version} cannot raise the revision`}`,
    next: [
      'if the endpoints have changed, give them to all clients; restart the clients that watch (kube-apiserver, controllers, schedulers)',
    ],
  })
  const { saved, ofGone } = await finishOnController(
    situation,
    recorded.copy && onThisController(session, recorded.copy),
  )
  if (saved !== undefined) emit({ type: 'note', message: `snapshot saved: ${saved}` })
  reportFormerMembers(session, ofGone)
}
