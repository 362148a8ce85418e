import { existsSync } from 'node:fs'

import { quoteFileName } from '#base/quote.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { readSnapshot } from '#features/past/api.ts'
import type { ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { mayBeLost } from '#preflight/lost-host.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import type { Plan } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { checkNoneLost, lostMembers } from '../on-hosts/lost-members.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { uploadOnce } from '../on-hosts/upload.ts'
import { replaceName, restoreName } from '../operation-names.ts'
import { localData } from '../replay/replayed.ts'
import { checkRestore } from '../restore/checks.ts'
import { backupData } from '../restore/data.ts'
import { formCluster } from '../restore/form.ts'
import { checkGone, confirmGone, namedGone } from '../restore/gone.ts'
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
import { restorationOf, startOver, type Restoration } from '../restore/recorded.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import type { Leave, BeforeRestore } from '../restore/run.ts'
import { checkSameMembers, situationOf, type Situation } from '../restore/situation.ts'
import { checkSnapshotFits, isRead } from '../restore/snapshot-fits.ts'
import { rescueWrites } from '../restore/start-over.ts'
import { testFile } from '../restore/test-file.ts'
import { announceUsers } from '../users/announce.ts'
import { chooseData, requestOf } from './choose-data.ts'
import { confirmReplacing, reportUndo } from './confirm-replacing.ts'
import { checkHostsAreFree, checkIsLost, checkNoCluster, checkSameSnapshot } from './restore-checks.ts'
import type { RestoreOptions } from './restore.ts'
import type { Given, Source } from './source.ts'

export async function planRestore(
  whole: Session,
  options: RestoreOptions,
  given: Given,
  found: BeforeRestore,
  leave: Leave,
): Promise<Plan> {
  await refuseLiveRun(whole)
  const store = await whole.state.openPki()
  const present = presentClusterId(whole.cluster, found.observed, store)
  const replaces = options.replace === true
  const now = situationOf(whole, found, store, replaces ? present : undefined)
  const { session, settled, clusterId } = now
  const lost = settled === undefined ? [] : lostMembers(whole.cluster, settled, store, found.observed)
  refuse(session, checkNoneLost(lost, found.observed))
  const local = await given.file?.(session)
  warnOfCount(session, now.gone)
  const unproven = local?.snapshot.isProven === false && '--skip-hash-check'
  const hasOldAuth = options.allowOldAuth ?? settled?.hasOldAuth
  const oldAuth = hasOldAuth === true && '--allow-old-auth'
  const lineFor = (source: Suggestion, replacing = replaces): string =>
    suggest`snapshot restore ${replacing && '--replace'} ${source} ${unproven} ${oldAuth} ${goneOption(now)}`
  const typed = wordsFor(local?.from, given, options)
  const asked = typed.map(quoteFileName).join(' ')
  const named = namedGone(options)
  const again = options.clusterId === undefined ? typed : words`${typed} --cluster-id ${options.clusterId}`
  const lines = { same: lineFor(again), replacing: lineFor(again, true) }

  // The hosts come first, because fetching and testing a backup takes long.
  if (options.onlyIfLost === true && found.own === undefined)
    refuse(session, checkIsLost(session.cluster, now.observed, lines.replacing))
  const ofHosts = await checkHosts(whole, found.observed, now, { named, present, ...lines })
  const isRefused = ofHosts.some(({ warning }) => warning !== true)
  const ofFile = isRefused && local !== undefined ? checkSnapshotFits(whole.cluster, local.snapshot) : []
  refuse(session, [...ofFile, ...ofHosts])
  const source = local ?? (await backupOf(now, given, options, asked))
  const { from, snapshot } = source
  const { revision = 0 } = snapshot
  const here = 'onHost' in snapshot ? undefined : snapshot
  const about = source.kind === 'file' ? { ...snapshot, file: from } : snapshot
  const finish = lineFor([from])
  const name = replaces ? replaceName : restoreName
  const args = {
    from,
    asked,
    hasOldAuth,
    sha256: here?.sha256,
    source: { label: from, file: here?.file, sha256: here?.sha256, revision },
  }
  const request = local ? 'other' : requestOf({ ...given, moment: given.moment, journal: options.journal !== false })
  const record = await recordOf(whole, found, now, { name, finish, args })
  return {
    record,
    check: async () => {
      if (settled === undefined || found.own === undefined) return checkRestore(session, about)
      return [...checkSameSnapshot(found.own, about), ...checkSnapshotFits(session.cluster, about)]
    },
    ask: async () => {
      await confirmGone(now, named, finish)
      if (settled !== undefined) return rescueWrites(now)
      const users = await announceUsers(now, restorationOf(record), 'onHost' in snapshot ? snapshot.onHost : snapshot)
      let copy: Restoration['copy']
      const accept = async (uploaded?: HostFile): Promise<void> => {
        if (clusterId === undefined) return
        if (here !== undefined && (source.kind !== 'backup' || !isRead(here))) await testFile(session, here, uploaded)
        warnOfReplaced(session, record)
        copy = await confirmReplacing(now, source, options)
        await updateOlderPki(now)
      }
      let onHost = 'onHost' in snapshot ? snapshot.onHost : undefined
      if (here !== undefined && staysOnHosts(session.cluster, here)) onHost = await uploadOnce(session, here, accept)
      else await accept()
      return { ...users, onHost, copy, raise: await raiseFor(now, revision) }
    },
    ...((clusterId !== undefined || now.gone.length > 0) && withoutGoneNodes(whole, now)),
    run: (_, running) => formCluster(session, options, running, { snapshot: here, leave }),
    report: (_, { observed }, { intent }) =>
      report(now, restorationOf(intent.operation), { ...source, request }, observed),
  }
}

interface Request {
  /** The hosts in `--gone`. */
  named: readonly string[]
  /** The ID of the cluster that exists now. */
  present: string | undefined
  /** The command line with `--gone` for all hosts that do not answer, and the same with `--replace`. */
  same: string
  replacing: string
}

/** Reasons not to use these hosts, whatever the snapshot is. */
async function checkHosts(whole: Session, all: ObservedState, now: Situation, request: Request): Promise<Problem[]> {
  const { session, observed, store, clusterId, settled, hasEnded } = now
  const { cluster } = session
  const { named, present, same, replacing } = request
  const isNew = settled === undefined
  const problems = await firstProblems([
    () => (isNew && clusterId === undefined ? checkHostsAreFree(cluster, observed) : []),
    () => (isNew && clusterId === undefined ? checkNoCluster(cluster, observed, present !== undefined, replacing) : []),
    () => (settled !== undefined && hasEnded ? checkSameMembers(whole, settled, startOver('FILE')) : []),
    () => (clusterId === undefined || cluster.nodes.length === 0 ? checkReached(whole, all, now, named, same) : []),
    () => (isNew && clusterId !== undefined ? checkOldMembers(cluster, observed, clusterId) : []),
    () => checkGone(whole, all, now, named),
  ])
  return problems.length === 0 && isNew && clusterId !== undefined ? checkSameCa(cluster, observed, store) : problems
}

/**
 * Leaves out an unreachable host only if `--gone` names it. Without an old cluster, the cause is more often a wrong
 * address than a dead member.
 */
function checkReached(
  { cluster }: Session,
  all: ObservedState,
  { session, missing }: Situation,
  named: readonly string[],
  command: string,
): Problem[] {
  const hasOthers = session.cluster.nodes.length > 0
  return missing
    .filter(({ name }) => !(hasOthers && named.includes(name)))
    .flatMap((node) => {
      const way = hasOthers
        ? `if this host is dead or switched off, restore without it: ${command}`
        : 'if all hosts are lost, enter new ones in the inventory'
      return unreachableProblems(node, all, { forming: true, also: mayBeLost(cluster, node.name, all) ? [way] : [] })
    })
}

/** The arguments that select the data. */
function wordsFor(file: string | undefined, { name, copies, moment }: Given, options: RestoreOptions): Suggestion {
  const word = file ?? name ?? copies?.directory
  const { at, revision, journal } = options
  return [
    ...(word === undefined ? (moment === undefined ? ['--latest'] : []) : [word]),
    ...(at === undefined ? [] : ['--at', at]),
    ...(revision === undefined ? [] : ['--revision', revision]),
    ...(journal === false ? ['--no-journal'] : []),
  ]
}

/** A resumed restore keeps its backup: newer ones may exist meanwhile, and the host that had it may be gone. */
async function backupOf(
  now: Situation,
  { name, copies, moment }: Given,
  options: RestoreOptions,
  asked: string,
): Promise<Source> {
  const { session, settled } = now
  const { from, source, onHost } = settled ?? {}
  const isSame = asked === '--latest' || asked === settled?.asked || asked === quoteFileName(from ?? '')
  if (from !== undefined && isSame && source !== undefined) {
    const { file, revision } = source
    if (file !== undefined && existsSync(file))
      return { from, kind: 'backup', snapshot: await readSnapshot(now.session, file) }
    if (file === undefined && onHost !== undefined) {
      const { sizeBytes } = onHost
      return { from, kind: 'backup', snapshot: { file: from, sizeBytes, totalSizeBytes: sizeBytes, revision, onHost } }
    }
  }
  const choice = {
    name,
    moment,
    clusterId: options.clusterId,
    presentId: now.clusterId,
    journal: options.journal !== false,
    copies,
    restoring: { hasData: now.survivors.length > 0 },
  }
  const point = await chooseData(session, choice)
  const { backup, replay } = point
  const local = await localData(session, point)
  if (local === undefined)
    return { from: backup.name, kind: 'backup', time: backup.time, snapshot: await backupData(session, backup) }
  const time = replay === undefined ? backup.time : replay.timeMs && new Date(replay.timeMs).toISOString()
  return { from: local.file, kind: 'prepared', ...(time && { time }), snapshot: local }
}

async function report(
  now: Situation,
  recorded: Restoration,
  source: Source & RestoredBy,
  observed: ObservedState,
): Promise<void> {
  const { session } = now
  const { cluster, emit } = session
  const { revision } = source.snapshot
  reportNewCluster(session, recorded)
  emit({
    type: 'note',
    message: `the cluster has the data of ${source.from}${revisionsText(revision, observed)}; restart all clients that watch it (kube-apiserver, controllers, schedulers)`,
  })
  if (!isRaised(revision ?? 0, observed))
    emit({
      type: 'warning',
      message: `etcd ${cluster.version} cannot raise the revision, so clients that keep watching miss changes without an error`,
    })
  const { saved, ofGone } = await finishOnController(now, recorded, source)
  if (saved !== undefined) reportUndo(session, saved)
  refuse(session, asWarnings(ofGone))
}
