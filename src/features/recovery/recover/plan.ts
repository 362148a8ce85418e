import { resolve } from 'node:path'

import { refusedError, usageError, type DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { copiesIn } from '#features/past/api.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { abortLine } from '#preflight/unfinished.ts'
import { notConfirmed } from '#session/confirm.ts'
import { forgetStopped, reportGone } from '#session/forget-ended.ts'
import type { Plan } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { recoverName } from '../operation-names.ts'
import { checkRestore } from '../restore/checks.ts'
import { formCluster } from '../restore/form.ts'
import { checkGone, checkSilent, confirmGone, namedGone } from '../restore/gone.ts'
import { namesOf } from '../restore/members.ts'
import { checkOldMembers, warnOfReplaced } from '../restore/old-cluster.ts'
import { checkSameCa, presentClusterId, updateOlderPki } from '../restore/older-pki.ts'
import {
  finishOnController,
  goneOption,
  isRaised,
  recordOf,
  refuseLiveRun,
  reportNewCluster,
  warnOfCount,
  withoutGoneNodes,
} from '../restore/plan.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import type { Leave, BeforeRestore } from '../restore/run.ts'
import { situationOf, type Situation } from '../restore/situation.ts'
import { rescueWrites } from '../restore/start-over.ts'
import { announceUsers } from '../users/announce.ts'
import { lostRestore } from './after-lost-restore.ts'
import { checkHostsAreLeft, checkNoLeader, checkQuorumIsLost, checkSameRecovery, checkStillStopped } from './checks.ts'
import { noChoice, sourceText } from './choose.ts'
import type { RecoverOptions } from './command.ts'
import { expectedData, placeOf } from './expected-data.ts'
import { findSources } from './sources.ts'
import { takeNewest } from './take-newest.ts'

export async function planRecovery(
  whole: Session,
  options: RecoverOptions,
  read: BeforeRestore,
  leave: Leave,
): Promise<Plan> {
  await refuseLiveRun(whole)
  const store = await whole.state.openPki()
  const lost = await lostRestore(whole, options, read, store)
  const found = lost === undefined ? read : { ...read, own: undefined }
  const now = situationOf(whole, found, store, presentClusterId(whole.cluster, found.observed, store))
  const { session, observed, clusterId, survivors, earlier, settled, hasEnded } = now
  if (store === undefined || clusterId === undefined) throw nothingToRecover(whole, options, now)
  const { cluster, emit } = session
  warnOfCount(session, now.gone)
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
  const command = words`recover ${goneOption(now)} ${withoutJournal === true && '--no-journal'} ${oldAuth}`
  const skipHashCheck = options.skipHashCheck === true
  const chosenId = ofCopies !== undefined && words`--cluster-id ${ofCopies}`
  const chosen = from !== undefined && words`--from ${from} ${skipHashCheck && '--skip-hash-check'} ${chosenId}`
  const finish = suggest`${command} ${chosen}`
  const record = await recordOf(whole, found, now, {
    name: recoverName,
    finish,
    args: { from, ofCopies, withoutJournal, hasOldAuth },
  })
  const { replaced } = restorationOf(record)
  const attempts = [earlier, replaced && restorationOf(replaced)].flatMap((each) => (each?.onHost ? [each] : []))
  // The hosts that an ended attempt has given up may still be on the command line.
  const givenUp = namesOf(attempts.flatMap(({ gone }) => gone)).filter((name) => !namesOf(now.gone).includes(name))
  const named = namedGone(options).filter((name) => !givenUp.includes(name))
  return {
    record,
    check: async () => {
      if (settled !== undefined)
        return firstProblems([
          () => checkSameRecovery(whole.cluster, settled, { from, hasEnded, left: cluster.nodes.length }),
          () => checkGone(whole, found.observed, now, named),
        ])
      const problems = await checkBeginning(whole, found.observed, { ...now, clusterId }, named)
      if (earlier !== undefined && problems.some(({ warning }) => warning !== true))
        emit({
          type: 'warning',
          code: 'operation-unfinished',
          message: 'recover is unfinished',
          next: [`to keep the old cluster: ${abortLine(record)}`],
        })
      return problems
    },
    ask: async () => {
      if (settled !== undefined) {
        await confirmGone(now, named, finish)
        return rescueWrites(now)
      }
      const search = {
        observed,
        clusterId,
        from,
        command,
        skipHashCheck,
        attempts,
        journal: withoutJournal !== true,
        ofCopies,
      }
      const sources = await findSources(session, search)
      if (!sources.some(({ name, isOfOtherCluster }) => name === from || isOfOtherCluster !== true))
        throw noChoice('no host has data or a backup of this cluster', sources, command)
      for (const source of sources) emit({ type: 'note', message: `found ${sourceText(source)}` })
      const expected = await expectedData(session, observed, sources, from)
      refuse(session, await checkRestore(session, expected))
      const users = await announceUsers(now, restorationOf(record), await placeOf(now, expected, from))
      warnOfReplaced(session, record)
      warnOfV2Keys(session, observed)
      await confirmGone(now, named, finish)
      if (earlier === undefined || found.wasClaimed === true) await confirmRecovery(now, from)
      await updateOlderPki(now)
      const taken = await takeNewest(session, sources, search, expected)
      return { ...taken, ...users, raise: await raiseFor(now, taken.source.revision) }
    },
    ...withoutGoneNodes(whole, now),
    run: (_, about) =>
      formCluster(session, options, about, { leave, moreProblems: (later) => checkStillStopped(later, survivors) }),
    report: (_, outcome, { intent }) => reportRecovery(now, restorationOf(intent.operation), outcome.observed),
  }
}

function nothingToRecover({ cluster }: Session, options: RecoverOptions, { store, survivors }: Situation): DeployError {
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
      ...(survivors.length === 0 ? ofEmptyHosts : [`without pki/, see "pki/ is lost" in ${manual('docs/restore.md')}`]),
    ],
  })
}

/** Finds the reasons not to give up the old cluster. */
async function checkBeginning(
  whole: Session,
  all: ObservedState,
  now: Situation & { clusterId: string },
  named: readonly string[],
): Promise<Problem[]> {
  const { session, observed, store, clusterId, gone, total } = now
  const { cluster } = session
  const problems = await firstProblems([
    () => checkNoLeader(whole.cluster, all),
    () => checkSilent(whole.cluster, all),
    () => checkHostsAreLeft(cluster, gone),
    () => checkOldMembers(cluster, observed, clusterId),
    () => checkDeletedData(cluster, observed),
    () => checkQuorumIsLost(cluster, total, observed),
    () => checkGone(whole, all, now, named),
  ])
  return problems.length > 0 ? [...problems, ...(await forgetStopped(whole))] : checkSameCa(cluster, observed, store)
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

async function reportRecovery(now: Situation, recorded: Restoration, observed: ObservedState): Promise<void> {
  const { session } = now
  const { cluster, emit } = session
  const { label = '', revision = 0, file } = recorded.source ?? {}
  reportNewCluster(session, recorded)
  emit({
    type: 'note',
    message: `the new cluster has the data of ${label}${revisionsText(revision, observed)}${file === undefined ? '' : `; the snapshot is ${file}`}`,
  })
  emit({
    type: 'warning',
    message: `the last writes that ${namesOf(recorded.gone).join(', ') || 'the lost members'} acknowledged may be missing${isRaised(revision, observed) ? '' : `, and watchers do not notice it, as etcd ${cluster.version} cannot raise the revision`}`,
    next: [
      'give all clients the new endpoints, and restart those that watch (kube-apiserver, controllers, schedulers)',
    ],
  })
  const { saved, ofGone } = await finishOnController(now, recorded)
  if (saved !== undefined) emit({ type: 'note', message: `snapshot saved: ${saved}` })
  reportGone(session, ofGone)
}
