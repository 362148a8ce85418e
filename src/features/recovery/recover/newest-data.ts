import { resolve } from 'node:path'

import { refusedError, usageError, warningOf, type DeployError } from '#base/errors.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { copiesIn } from '#features/past/api.ts'
import { membersWithoutQuorum, unstartedVoters, type KnownMember } from '#observe/data/known-members.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { withAllSides } from '#observe/sides.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkOneCluster, lostWritesAdvice } from '#preflight/members/sides.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { notConfirmed } from '#session/confirm.ts'
import { forgetStopped, reportGone } from '#session/forget-ended.ts'
import { settleLocks, renewLocks, recordLocks } from '../locks/confirm.ts'
import type { LockDecision } from '../locks/decide.ts'
import { onThisController } from '../on-hosts/keep-copy.ts'
import { recoverName } from '../operation-names.ts'
import { goneOption, recordOf, type Choice, type Planning, type TakeData } from '../plan.ts'
import type { Data } from '../restore/data.ts'
import { checkGone, checkSilent, confirmGone, namedGone } from '../restore/gone.ts'
import { namesOf } from '../restore/members.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { checkOldMembers, warnOfReplaced } from '../restore/old-cluster.ts'
import { checkSameCa, updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { finishOnController, isRaised, reportNewCluster, warnOfCount } from '../restore/report.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { announceUsers } from '../users/announce.ts'
import { isPresentData, noChoice, sourceText, surelyNewest } from './choose.ts'
import { chosenSide } from './chosen-side.ts'
import type { RecoverOptions } from './command.ts'
import { expectedData, placeOf } from './expected-data.ts'
import {
  checkHostsAreLeft,
  checkNoLeader,
  checkQuorumIsLost,
  checkSameRecovery,
  checkStillStopped,
} from './refusals.ts'
import { findSources, timeOfData, type FoundSource, type Search } from './sources.ts'
import { countKeys } from './survivors.ts'
import { takeNewest } from './take-newest.ts'

interface Recovery extends Planning, Pick<Choice, 'record' | 'named'> {
  search: Search
}

/** The choice of `recover`. Which data is the newest is known only after the survivors have stopped. */
export async function newestData(situation: Planning, options: RecoverOptions): Promise<Choice> {
  const { session, observed, store, clusterId } = situation
  if (store === undefined || clusterId === undefined) throw nothingToRecover(situation, options)
  warnOfCount(session, situation.gone)
  const { args, finish, wanted } = requestOf(situation, options)
  const side = chosenSide(situation, wanted.from)
  const record = await recordOf(situation, { name: recoverName, finish, args: { ...args, side } })
  const attempts = attemptsBefore(situation, record)
  // The hosts that an ended attempt has given up may still be on the command line.
  const givenUp = namesOf(attempts.flatMap(({ gone }) => gone)).filter(
    (name) => !namesOf(situation.gone).includes(name),
  )
  const named = namedGone(options).filter((name) => !givenUp.includes(name))
  const recovery = { ...situation, record, named, search: { ...wanted, observed, clusterId, attempts, side } }
  return {
    record,
    named,
    check: () => check(recovery),
    confirm: () => confirm(recovery),
    moreProblems: (later) => checkStillStopped(later, situation.survivors),
    report: (recorded, later) => reportRecovery(situation, recorded, later),
  }
}

interface Request extends Pick<OperationRecord, 'args' | 'finish'> {
  wanted: Omit<Search, 'observed' | 'clusterId' | 'attempts' | 'side'>
}

/** Completes the options with those of the run that this one resumes. */
function requestOf(situation: Situation, options: RecoverOptions): Request {
  const { earlier, settled } = situation
  const from = options.from ?? earlier?.from
  const ofCopies = options.clusterId ?? (from === earlier?.from ? earlier?.ofCopies : undefined)
  if (settled === undefined && ofCopies !== undefined && (from === undefined || copiesIn(resolve(from)) === undefined))
    throw usageError(
      '--cluster-id needs a directory of copies in --from',
      `for a backup on the hosts, give its name in --from; to see the names: ${suggest`backup list`}`,
    )
  const withoutJournal = options.journal === false || earlier?.withoutJournal
  const hasOldAuth = options.allowOldAuth ?? settled?.hasOldAuth
  const oldAuth = hasOldAuth === true && '--allow-old-auth'
  const oldLocks = options.allowOldLocks === true && '--allow-old-locks'
  const command = words`recover ${goneOption(situation)} ${withoutJournal === true && '--no-journal'} ${oldAuth} ${oldLocks}`
  const skipHashCheck = options.skipHashCheck === true
  const chosenId = ofCopies !== undefined && words`--cluster-id ${ofCopies}`
  const chosen = from !== undefined && words`--from ${from} ${skipHashCheck && '--skip-hash-check'} ${chosenId}`
  return {
    args: { from, ofCopies, withoutJournal, hasOldAuth },
    finish: suggest`${command} ${chosen}`,
    wanted: { from, ofCopies, command, skipHashCheck, journal: withoutJournal !== true },
  }
}

/** The unfinished restores through one member that this run resumes or replaces. */
function attemptsBefore({ earlier }: Situation, record: OperationRecord): Restoration[] {
  const { replaced } = restorationOf(record)
  return [earlier, replaced && restorationOf(replaced)].flatMap((each) => (each?.onHost ? [each] : []))
}

async function check(situation: Recovery): Promise<Problem[]> {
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

async function confirm(situation: Recovery): Promise<TakeData> {
  const { session, observed, record, search } = situation
  const { from } = search
  const sources = await listSources(situation)
  const expected = await expectedData(session, observed, sources, from)
  refuse(session, await checkRestore(session, expected))
  const users = await announceUsers(situation, restorationOf(record), await placeOf(situation, expected, from))
  const known =
    sources.find(({ data }) => data === expected) ?? (from === undefined ? surelyNewest(sources) : undefined)
  const early =
    known && isOlderData(known, sources, search)
      ? await settleLocks(situation, known.data, timeOfData(known))
      : undefined
  if (search.side)
    session.emit({
      type: 'warning',
      code: 'other-cluster',
      message: `all members will be stopped, and the new cluster will lack every write that ${search.side.join(', ')} did not receive`,
      next: [lostWritesAdvice()],
    })
  warnOfReplaced(session, record)
  warnOfV2Keys(session, observed)
  await confirmGone(situation, situation.named, record.finish)
  if (situation.earlier === undefined || situation.found.wasClaimed === true) await confirmRecovery(situation, from)
  return async () => {
    // A chosen side may serve clients, so it must not stop in vain.
    if (search.side) await situation.found.silence.waitOut()
    await updateOlderPki(situation)
    const { chosen, compared, ...taken } = await takeNewest(session, sources, search, expected)
    const locks = await locksOf(situation, chosen, compared, early)
    return { ...taken, ...users, ...locks, raise: await raiseFor(situation, taken.source.revision) }
  }
}

/** The newest data of a survivor is the present, and so is that of a chosen side. */
function isOlderData(
  source: FoundSource,
  all: readonly FoundSource[],
  { side }: Search,
): source is FoundSource & { data: Data } {
  return side === undefined && source.data !== undefined && !isPresentData(source, all)
}

async function locksOf(
  situation: Recovery,
  chosen: FoundSource & { data: Data },
  all: readonly FoundSource[],
  early: LockDecision | undefined,
): Promise<LockDecision['recorded']> {
  if (situation.search.side) return renewLocks(situation, chosen.data)
  if (isPresentData(chosen, all)) return { locks: undefined, hasPatroni: undefined, vaultWaitS: undefined }
  return recordLocks(situation, await settleLocks(situation, chosen.data, timeOfData(chosen), early))
}

async function listSources({ session, search }: Recovery): Promise<FoundSource[]> {
  const [sources, counts] = await Promise.all([findSources(session, search), countKeys(session, search.observed)])
  const own = sources.filter(({ isOfOtherCluster }) => isOfOtherCluster !== true)
  // The revision of a stopped survivor is not known yet.
  const newest = Math.max(0, ...own.map(({ revision = Infinity }) => revision))
  if (search.from === undefined && newest < Infinity)
    await warnOfNewerSnapshot(session, newest, (file) => suggest`${search.command} --from ${file}`)
  if (!sources.some(({ name, isOfOtherCluster }) => name === search.from || isOfOtherCluster !== true))
    throw noChoice('no host has data or a backup of this cluster', sources, search.command)
  for (const source of sources) {
    const isRunning = source.kind === 'survivor' && source.data === undefined
    const keys = (isRunning ? counts.get(source.name) : source.keys) ?? null
    session.emit({ type: 'note', message: `found ${sourceText({ ...source, keys })}` })
  }
  return sources
}

function nothingToRecover({ session: { cluster }, store, survivors }: Situation, options: RecoverOptions): DeployError {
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

async function confirmRecovery(
  { session: { cluster, ask }, observed }: Situation,
  from: string | undefined,
): Promise<void> {
  const data = from === undefined ? 'the newest data' : `the data of ${from}`
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = `recover ends the cluster ${cluster.name} and forms a new one on ${namesOf(cluster.nodes).join(', ')} with ${data}. The last writes may be missing. Lost hosts leave the inventory. The old data is renamed, not deleted.${v2 === undefined ? '' : ` Also, ${v2}.`}`
  if (!(await ask.typed(question, cluster.name, '--yes'))) throw notConfirmed()
}

async function reportRecovery(situation: Situation, recorded: Restoration, observed: ObservedState): Promise<void> {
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
  reportGone(session, ofGone)
}
