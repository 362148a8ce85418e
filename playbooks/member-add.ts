import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  rememberFormed,
  type Playbook,
} from 'etcd-deploy'

import { addMember, joinStages, promote, startNewMember } from '#features/members/add-steps.ts'
import { archiveFormerData } from '#features/members/archive-old-data.ts'
import { afterRemoval } from '#features/members/remove-steps.ts'
import { rootLogin } from '#steps/login/root-login.ts'

const joining = joinStages([
  {
    name: 'the host of the new member is ready',
    brings: 'files',
    steps: [
      accounts,
      directories,
      archiveFormerData,
      binaries,
      discardRollbackFiles,
      certificates,
      rootLogin,
      configuration,
    ],
  },
  { name: 'the new member has joined the cluster', brings: 'a member', steps: [addMember, startNewMember] },
  { name: 'the new member has caught up and votes', brings: 'a voter', steps: [promote] },
  {
    name: 'the settings of all members contain the new member',
    brings: 'its name to all',
    steps: [rememberFormed, etcdctl, configuration, backupTimers],
  },
])

/** Adds a node of the inventory as a learner, so that the quorum does not depend on it before it has caught up. */
export const memberAdd = definePlaybook({ name: 'member add', stages: joining })

/**
 * Removes the old member from etcd before it adds a new one. A known member must never start with an empty data
 * directory, as it has forgotten its votes.
 */
export function memberReplace({ id }: { id: string }): Playbook {
  return definePlaybook({ name: 'member replace', stages: afterRemoval(id, joining) })
}
