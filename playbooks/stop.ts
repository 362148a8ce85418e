import { definePlaybook, stage, type Playbook } from 'etcd-deploy'

import { withHold, type Hold } from '#steps/holds.ts'
import { stopAll, stopInTurn } from '#steps/stop.ts'

/** Stops the whole cluster, or some members one at a time. Without a `hold`, they start again at the next boot. */
export default function stop({ whole: isWholeCluster, hold }: { whole: boolean; hold?: Hold | undefined }): Playbook {
  const step = isWholeCluster ? stopAll : stopInTurn
  return definePlaybook({
    name: 'stop',
    stages: [stage('members are stopped', [hold === undefined ? step : withHold(step, hold)])],
  })
}
