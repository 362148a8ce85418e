import { refusedError, warningOf, type DeployError } from '#base/errors.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { membersWithoutQuorum, unstartedVoters, type KnownMember } from '#observe/data/known-members.ts'
import { withAllSides } from '#observe/sides.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkOneCluster } from '#preflight/members/sides.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { forgetStopped } from '#session/forget-ended.ts'
import { checkGone, checkSilent } from '../restore/gone.ts'
import { checkOldMembers } from '../restore/old-cluster.ts'
import { checkSameCa } from '../restore/older-pki.ts'
import type { Situation } from '../restore/situation.ts'
import type { RecoverOptions } from './command.ts'
import { checkHostsAreLeft, checkNoLeader, checkQuorumIsLost, checkSameRecovery } from './refusals.ts'
import type { Recovery } from './request.ts'

export async function checkRecovery(situation: Recovery): Promise<Problem[]> {
  const { whole, session, settled, hasEnded, search } = situation
  const left = session.cluster.nodes.length
  if (settled !== undefined)
    return firstProblems([
      () => checkSameRecovery(whole.cluster, settled, { from: search.from, hasEnded, left }),
      () => checkGone(situation, situation.named),
    ])
  const problems = await checkBeginning(situation)
  const stalled = stalledRemoval(whole.cluster, situation.found.unfinished, situation.found.observed)
  if (stalled !== undefined && problems.some(({ warning }) => warning !== true))
    session.emit({ type: 'warning', ...warningOf(stalled.error) })
  if (situation.earlier !== undefined && problems.some(({ warning }) => warning !== true))
    session.emit({
      type: 'warning',
      code: 'operation-unfinished',
      message: 'recover is unfinished',
      next: [`to keep the old cluster: ${abortLine(situation.record)}`],
    })
  return problems
}

export function nothingToRecover(
  { session: { cluster }, store, survivors }: Situation,
  options: RecoverOptions,
): DeployError {
  const source =
    options.from === undefined || survivors.includes(options.from)
      ? undefined
      : words`${options.from} ${options.skipHashCheck === true && '--skip-hash-check'}`
  const restore = (what: string | Suggestion): string => suggest`snapshot restore ${what}`
  const ofEmptyHosts = [
    `to form a new cluster from a snapshot${store === undefined ? ', with a new CA for all clients' : ''}: ${restore(source ?? 'FILE')}`,
    ...(source === undefined ? [`or from the newest backup on the hosts: ${restore('--latest')}`] : []),
  ]
  return refusedError({
    message: `${cluster.pki.dir} records no cluster that could be recovered`,
    next: [
      ...(store === undefined ? ['if you have a copy of pki/, also an old one, put it beside the inventory'] : []),
      ...(survivors.length === 0
        ? ofEmptyHosts
        : [`otherwise rebuild pki/ from the hosts first: ${suggest`adopt --convert`}`]),
    ],
  })
}

/** Finds the reasons not to give up the old cluster. */
async function checkBeginning(situation: Recovery): Promise<Problem[]> {
  const { whole, session, observed, store, gone, total, named, search } = situation
  const all = situation.found.observed
  const { cluster } = session
  const problems = await firstProblems([
    // The revisions of two sides do not show which one is newer.
    () => (search.from === undefined ? checkOneCluster(whole.cluster, all) : []),
    () => (search.side ? [] : checkNoLeader(whole.cluster, withAllSides(all))),
    () => checkSilent(whole.cluster, all),
    () => checkHostsAreLeft(cluster, gone),
    () => checkOldMembers(cluster, observed, search.clusterId),
    () => checkDeletedData(cluster, observed),
    async () => (search.side ? [] : checkQuorumIsLost(cluster, total, observed, await ownMemberList(situation))),
    () => checkGone(situation, named),
  ])
  return problems.length > 0 ? [...problems, ...(await forgetStopped(whole))] : checkSameCa(cluster, observed, store)
}

/** Also names the voters that the new cluster will not have, although no host is missing. */
async function ownMemberList({ whole, found }: Recovery): Promise<KnownMember[] | undefined> {
  const members = await membersWithoutQuorum(whole, found.observed)
  for (const { peerUrls } of unstartedVoters(members))
    whole.emit({ type: 'note', message: `the voter at ${peerUrls.join(', ')} was added, but has never started` })
  return members
}
