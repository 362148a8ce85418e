import { definePlaybook, discardRollbackFiles, stage, type Playbook } from 'etcd-deploy'

import { restartAll } from '#steps/rolling-restart.ts'
import { startBeforeRestart } from '#steps/start.ts'

/** Restarts members that were started before `sinceMs`, one at a time, the leader last. */
export default function restart(sinceMs: number): Playbook {
  return definePlaybook({
    name: 'restart',
    stages: [stage('members are restarted', [discardRollbackFiles, startBeforeRestart, restartAll(sinceMs)])],
  })
}
