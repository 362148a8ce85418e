import { warningOf } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { membersWithoutQuorum, unstartedVoters, type KnownMember } from '#observe/data/known-members.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkOneCluster } from '#preflight/members/one-cluster.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { forgetStopped } from '#session/forget-former-members.ts'
import { checkController } from '#session/operation/check-controller.ts'
import { checkDeadHosts, checkSilent } from '../restore/dead-hosts.ts'
import { checkOldMembers } from '../restore/old-cluster.ts'
import { checkSameCa } from '../restore/older-pki.ts'
import { warnOfCount } from '../restore/report.ts'
import type { Situation } from '../restore/situation.ts'
import { checkHostsRemain, checkNoLeader, checkQuorumIsLost, checkSameRecovery } from './refusals.ts'
import type { RecoveryRequest } from './request.ts'

/** Refuses `recover` if the old cluster can be repaired, or the new one could not be formed. */
export async function refuseRecovery(situation: Situation, request: RecoveryRequest): Promise<void> {
  const { session, gone, observed } = situation
  warnOfCount(session, gone)
  await session.sharing?.provePassphrase()
  refuse(session, await checkRecovery(situation, request))
  await checkController(session, request.draft, observed)
}

async function checkRecovery(situation: Situation, request: RecoveryRequest): Promise<Problem[]> {
  const { fullSession, session, settled, hasEnded } = situation
  const { search, named, draft } = request
  const reachedCount = session.cluster.nodes.length
  // This run resumes one whose choice of data is final. It only has to match that run, and the hosts must be dead.
  if (settled !== undefined)
    return firstProblems([
      () => checkSameRecovery(fullSession.cluster, settled, { from: search.from, hasEnded, left: reachedCount }),
      () => checkDeadHosts(situation, named),
    ])
  const problems = await checkGivingUpOldCluster(situation, request)
  const stalled = stalledRemoval(fullSession.cluster, situation.observation.unfinished, situation.observation.observed)
  // With a refusal, also tell the user about an unfinished removal of a member, or an unfinished `recover`.
  const isRefused = problems.some(({ warning }) => warning !== true)
  if (stalled !== undefined && isRefused) session.emit({ type: 'warning', ...warningOf(stalled.error) })
  if (situation.earlier !== undefined && isRefused)
    session.emit({
      type: 'warning',
      code: 'operation-unfinished',
      message: 'recover is unfinished',
      next: [`to keep the old cluster: ${abortLine(draft)}`],
    })
  return problems
}

async function checkGivingUpOldCluster(situation: Situation, { named, search }: RecoveryRequest): Promise<Problem[]> {
  const { fullSession, session, observed, store, gone, total: oldMemberCount } = situation
  const allHosts = situation.observation.observed
  const { cluster } = session
  const problems = await firstProblems([
    // If the cluster has split in two, the user must choose a side, as their revisions do not show which is newer. The
    // chosen side (`search.side`) may have a leader and a quorum.
    () => (search.from === undefined ? checkOneCluster(fullSession.cluster, allHosts) : []),
    () => (search.side ? [] : checkNoLeader(fullSession.cluster, withAllPartitions(allHosts))),
    () => checkSilent(fullSession.cluster, allHosts),
    () => checkHostsRemain(cluster, gone),
    () => checkOldMembers(cluster, observed, search.clusterId),
    () => checkLostFiles(cluster, observed),
    async () =>
      search.side ? [] : checkQuorumIsLost(cluster, oldMemberCount, observed, await readEtcdMemberList(situation)),
    () => checkDeadHosts(situation, named),
  ])
  // A refusal also reports on the members that an earlier recovery has declared dead, whose hosts may be back.
  return problems.length > 0
    ? [...problems, ...(await forgetStopped(fullSession))]
    : checkSameCa(cluster, observed, store)
}

/**
 * Reads etcd's member list without a quorum. Prints a note for each voter that has never started, as the new cluster
 * will lack it although no host is missing.
 */
async function readEtcdMemberList({ fullSession, observation }: Situation): Promise<KnownMember[] | undefined> {
  const members = await membersWithoutQuorum(fullSession, observation.observed)
  for (const { peerUrls } of unstartedVoters(members))
    fullSession.emit({ type: 'note', message: `the voter at ${peerUrls.join(', ')} was added, but has never started` })
  return members
}
