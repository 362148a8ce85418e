import { refusedError, warningOf, type DeployError } from '#base/errors.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { membersWithoutQuorum, unstartedVoters, type KnownMember } from '#observe/data/known-members.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkOneCluster } from '#preflight/members/one-cluster.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { forgetStopped } from '#session/forget-former-members.ts'
import { checkDeadHosts, checkSilent } from '../restore/dead-hosts.ts'
import { checkOldMembers } from '../restore/old-cluster.ts'
import { checkSameCa } from '../restore/older-pki.ts'
import type { Situation } from '../restore/situation.ts'
import type { RecoverOptions } from './command.ts'
import { checkHostsRemain, checkNoLeader, checkQuorumIsLost, checkSameRecovery } from './refusals.ts'
import type { Recovery } from './request.ts'

/**
 * Finds the reasons to refuse `recover`, which replaces a cluster without quorum by a new one on the remaining hosts.
 * `fullSession` has all hosts of the inventory, and `session` only the remaining ones. `named` are the dead hosts in
 * `--gone`, and `search.from` is the value of `--from`.
 */
export async function checkRecovery(situation: Recovery): Promise<Problem[]> {
  const { fullSession, session, settled, hasEnded, search } = situation
  const reachedCount = session.cluster.nodes.length
  // This run resumes one whose choice of data is final. It only has to match that run, and the hosts must be dead.
  if (settled !== undefined)
    return firstProblems([
      () => checkSameRecovery(fullSession.cluster, settled, { from: search.from, hasEnded, left: reachedCount }),
      () => checkDeadHosts(situation, situation.named),
    ])
  const problems = await checkGivingUpOldCluster(situation)
  const stalled = stalledRemoval(
    fullSession.cluster,
    situation.beforeRestore.unfinished,
    situation.beforeRestore.observed,
  )
  // With a refusal, also tell the user about an unfinished removal of a member, or an unfinished `recover`.
  const isRefused = problems.some(({ warning }) => warning !== true)
  if (stalled !== undefined && isRefused) session.emit({ type: 'warning', ...warningOf(stalled.error) })
  if (situation.earlier !== undefined && isRefused)
    session.emit({
      type: 'warning',
      code: 'operation-unfinished',
      message: 'recover is unfinished',
      next: [`to keep the old cluster: ${abortLine(situation.record)}`],
    })
  return problems
}

/** The refusal if `pki/` records no cluster. `survivors` are the hosts that still have a member's database. */
export function nothingToRecover(
  { session: { cluster }, store, survivors }: Situation,
  options: RecoverOptions,
): DeployError {
  const source =
    options.from === undefined || survivors.includes(options.from)
      ? undefined
      : words`${options.from} ${options.skipHashCheck === true && '--skip-hash-check'}`
  const restore = (what: string | Suggestion): string => suggest`snapshot restore ${what}`
  const emptyHostsAdvice = [
    `to form a new cluster from a snapshot${store === undefined ? ', with a new CA for all clients' : ''}: ${restore(source ?? 'FILE')}`,
    ...(source === undefined ? [`or from the newest backup on the hosts: ${restore('--latest')}`] : []),
  ]
  return refusedError({
    message: `${cluster.pki.dir} records no cluster that could be recovered`,
    next: [
      ...(store === undefined ? ['if you have a copy of pki/, also an old one, put it beside the inventory'] : []),
      ...(survivors.length === 0
        ? emptyHostsAdvice
        : [`otherwise rebuild pki/ from the hosts first: ${suggest`adopt --convert`}`]),
    ],
  })
}

async function checkGivingUpOldCluster(situation: Recovery): Promise<Problem[]> {
  const { fullSession, session, observed, store, gone, total: oldMemberCount, named, search } = situation
  const allHosts = situation.beforeRestore.observed
  const { cluster } = session
  const problems = await firstProblems([
    // If the cluster has split in two, the user must choose a side, as their revisions do not show which is newer. The
    // chosen side (`search.side`) may have a leader and a quorum.
    () => (search.from === undefined ? checkOneCluster(fullSession.cluster, allHosts) : []),
    () => (search.side ? [] : checkNoLeader(fullSession.cluster, withAllPartitions(allHosts))),
    () => checkSilent(fullSession.cluster, allHosts),
    () => checkHostsRemain(cluster, gone),
    () => checkOldMembers(cluster, observed, search.clusterId),
    () => checkDeletedData(cluster, observed),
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
async function readEtcdMemberList({ fullSession, beforeRestore }: Recovery): Promise<KnownMember[] | undefined> {
  const members = await membersWithoutQuorum(fullSession, beforeRestore.observed)
  for (const { peerUrls } of unstartedVoters(members))
    fullSession.emit({ type: 'note', message: `the voter at ${peerUrls.join(', ')} was added, but has never started` })
  return members
}
