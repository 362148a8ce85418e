import { definePlaybook, stage, stopAll, stopInTurn, type Playbook } from 'etcd-deploy'

/** Stops the whole cluster, or some members one at a time. The services stay enabled and start at the next boot. */
export default function stop({ whole }: { whole: boolean }): Playbook {
  return definePlaybook({ name: 'stop', stages: [stage('members are stopped', [whole ? stopAll : stopInTurn])] })
}
