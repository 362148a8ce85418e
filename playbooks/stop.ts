import { definePlaybook, stage, type Playbook } from 'etcd-deploy'

import { stopAll, stopInTurn } from '#steps/stop.ts'

/** Stops the whole cluster, or some members one at a time. The services stay enabled and start at the next boot. */
export default function stop({ whole: isWholeCluster }: { whole: boolean }): Playbook {
  return definePlaybook({
    name: 'stop',
    stages: [stage('members are stopped', [isWholeCluster ? stopAll : stopInTurn])],
  })
}
