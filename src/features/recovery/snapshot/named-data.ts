import { existsSync } from 'node:fs'

import { quoteFileName } from '#base/quote.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { chooseData, localData, readSnapshot, requestOf, timeOfPoint } from '#features/past/api.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { checkSnapshotFits, isRead } from '#preflight/data/snapshot-fits.ts'
import { refuseRiskyLocks, settleLocks, recordLocks, lockFactsOnceSettled } from '../locks/confirm.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { withUploaded } from '../on-hosts/upload.ts'
import { replaceName, restoreName } from '../operation-names.ts'
import { goneOption, recordOf, type Choice, type Planning, type TakeData } from '../plan.ts'
import { backupData, placeOfData } from '../restore/data.ts'
import { confirmGone, namedGone } from '../restore/gone.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { isRaised, reportNewCluster, warnOfCount } from '../restore/report.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { testFile } from '../restore/test-file.ts'
import { announceUsers } from '../users/announce.ts'
import { decideRestore, type RestoreFacts } from './decide.ts'
import { keepPresent, servingDatabases, plannedCopy } from './present-data.ts'
import { askToReplace } from './question.ts'
import { checkHosts, checkIsLost, checkSameSnapshot } from './refusals.ts'
import type { RestoreOptions } from './restore.ts'
import type { Given, Source } from './source.ts'
import { finishWithUndo } from './undo.ts'

interface Restore extends Planning {
  options: RestoreOptions
  /** The hosts in `--gone`. */
  named: readonly string[]
  /** The file that the command line names, which is verified already. */
  local: Source<SnapshotToRestore> | undefined
}

/** The choice of `snapshot restore`: a file, a backup, or the data of a moment. */
export async function namedData(planning: Planning, options: RestoreOptions, given: Given): Promise<Choice> {
  const { whole, found, session, settled, store } = planning
  const lost = settled === undefined ? [] : await lostUnlessQuorumCanReturn(whole, settled, store, found.observed)
  refuse(session, checkNoneLost(lost, found.observed))
  const local = await given.file?.(session)
  const situation = { ...planning, options, named: namedGone(options), local }
  warnOfCount(session, situation.gone)
  const typed = wordsFor(local?.from, given, options)
  const asked = typed.map(quoteFileName).join(' ')
  // The hosts come first, because fetching and testing a backup takes long.
  await refuseUnfitHosts(situation, typed)
  const source = local ?? (await backupOf(situation, given, options, asked))
  const record = await recordFor(situation, source, asked)
  const request = local ? 'other' : requestOf({ ...given, moment: given.moment, journal: options.journal !== false })
  if (request !== 'other' && settled === undefined && situation.survivors.length === 0)
    await warnOfNewerSnapshot(session, source.snapshot.revision ?? 0, (file) => commandLine(situation, [file]))
  return {
    record,
    named: situation.named,
    snapshot: onController(source),
    check: () => checkSource(situation, source),
    confirm: () => confirm(situation, source, record),
    report: (recorded, observed) => report(situation, recorded, { ...source, request }, observed),
  }
}

function onController({ snapshot }: Source): SnapshotToRestore | undefined {
  return 'onHost' in snapshot ? undefined : snapshot
}

function recordFor(situation: Restore, source: Source, asked: string): Promise<OperationRecord> {
  const { from, snapshot } = source
  const { file, sha256 } = onController(source) ?? {}
  const data = { label: from, file, sha256, revision: snapshot.revision ?? 0 }
  // A record from the hosts names no file on this controller, but it does name the old databases.
  const lacksUndo = situation.found.wasClaimed === true && situation.options.snapshot !== false
  const copy = lacksUndo ? plannedCopy(situation.session, situation.settled?.oldUsers?.databases ?? []) : undefined
  return recordOf(situation, {
    name: situation.options.replace === true ? replaceName : restoreName,
    finish: commandLine(situation, [from]),
    args: { from, asked, hasOldAuth: hasOldAuth(situation), sha256, source: data, ...(copy && { copy }) },
  })
}

function hasOldAuth({ options, settled }: Restore): true | undefined {
  return options.allowOldAuth ?? settled?.hasOldAuth
}

/** The command that restores `source`, with `--gone` for all hosts that do not answer. */
function commandLine(situation: Restore, source: Suggestion, replaces = situation.options.replace === true): string {
  const unproven = situation.local?.snapshot.isProven === false && '--skip-hash-check'
  const oldAuth = hasOldAuth(situation) === true && '--allow-old-auth'
  const oldLocks = situation.options.allowOldLocks === true && '--allow-old-locks'
  return suggest`snapshot restore ${replaces && '--replace'} ${source} ${unproven} ${oldAuth} ${oldLocks} ${goneOption(situation)}`
}

async function checkSource({ session, settled, found }: Planning, source: Source): Promise<Problem[]> {
  const about = source.kind === 'file' ? { ...source.snapshot, file: source.from } : source.snapshot
  if (settled === undefined || found.own === undefined) return checkRestore(session, about)
  return [...checkSameSnapshot(found.own, about), ...checkSnapshotFits(session.cluster, about)]
}

/** Reads, decides and asks. A large file is uploaded before the question, because it is tested on its host. */
async function confirm(situation: Restore, source: Source, record: OperationRecord): Promise<TakeData> {
  const { session } = situation
  const { snapshot } = source
  const file = onController(source)
  const time = source.kind === 'file' ? file && savedTime(file) : source.time
  const replaces = situation.clusterId !== undefined
  await confirmGone(situation, situation.named, record.finish)
  const users = await announceUsers(situation, restorationOf(record), placeOfData(snapshot))
  // Data that the controller cannot read is most likely damaged, which its test reports better than its locks do.
  if (replaces && file !== undefined && !isRead(file)) await testFile(session, file)
  const decision = decideRestore(await readRestoreFacts(situation, source, time))
  refuseRiskyLocks(situation, decision.locks)

  const ask = async (uploaded?: HostFile): Promise<Pick<Restoration, 'onHost' | 'copy'>> => {
    const onHost = 'onHost' in snapshot ? snapshot.onHost : uploaded
    if (!replaces) return { onHost, copy: undefined }
    if (file !== undefined && isRead(file) && source.kind !== 'backup') await testFile(session, file, uploaded)
    warnOfReplaced(session, record)
    return { onHost, copy: await keepPresent(situation, decision, (saved) => askToReplace(situation, decision, saved)) }
  }
  const places = await (file && staysOnHosts(session.cluster, file) ? withUploaded(session, file, ask) : ask())
  return async () => {
    if (replaces) await updateOlderPki(situation)
    const raise = await raiseFor(situation, snapshot.revision ?? 0)
    // Without an old cluster, there was no question, and no lock can have changed hands.
    const locks = replaces ? await settleLocks(situation, snapshot, time, decision.locks) : decision.locks
    return { ...users, ...places, raise, ...recordLocks(situation, locks) }
  }
}

async function readRestoreFacts(situation: Restore, source: Source, time: string | undefined): Promise<RestoreFacts> {
  const { session, observed, survivors, earlier, options } = situation
  const { cluster } = session
  return {
    cluster,
    observed,
    survivors,
    source,
    flags: options,
    locks: await lockFactsOnceSettled(situation, source.snapshot, time),
    databases: await servingDatabases(situation),
    hasDeletedData: checkDeletedData(cluster, observed).length > 0,
    earlierCopy: earlier?.copy,
  }
}

/** A refusal also lists the problems of the file, so that the user can fix all at once. */
async function refuseUnfitHosts(situation: Restore, typed: Suggestion): Promise<void> {
  const { session, options, local } = situation
  const again = options.clusterId === undefined ? typed : words`${typed} --cluster-id ${options.clusterId}`
  const lines = { same: commandLine(situation, again), replacing: commandLine(situation, again, true) }
  if (options.onlyIfLost === true && situation.found.own === undefined)
    refuse(session, checkIsLost(session.cluster, situation.observed, lines.replacing))
  const ofHosts = await checkHosts(situation, situation.named, lines)
  const isRefused = ofHosts.some(({ warning }) => warning !== true)
  const ofFile = isRefused && local !== undefined ? checkSnapshotFits(situation.whole.cluster, local.snapshot) : []
  refuse(session, [...ofFile, ...ofHosts])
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
  situation: Situation,
  { name, copies, moment }: Given,
  options: RestoreOptions,
  asked: string,
): Promise<Source> {
  const { session, settled } = situation
  const { from, source, onHost } = settled ?? {}
  const isSame = asked === '--latest' || asked === settled?.asked || asked === quoteFileName(from ?? '')
  if (from !== undefined && isSame && source !== undefined) {
    const { file, revision } = source
    if (file !== undefined && existsSync(file))
      return { from, kind: 'backup', snapshot: await readSnapshot(situation.session, file) }
    if (file === undefined && onHost !== undefined) {
      const { sizeBytes } = onHost
      return { from, kind: 'backup', snapshot: { file: from, sizeBytes, totalSizeBytes: sizeBytes, revision, onHost } }
    }
  }
  const choice = {
    name,
    moment,
    clusterId: options.clusterId,
    presentId: situation.clusterId,
    journal: options.journal !== false,
    copies,
    restoring: { hasData: situation.survivors.length > 0 },
  }
  const point = await chooseData(session, choice)
  const { backup } = point
  const local = await localData(session, point)
  if (local === undefined)
    return { from: backup.name, kind: 'backup', time: backup.time, snapshot: await backupData(session, backup) }
  const time = timeOfPoint(point)
  return { from: local.file, kind: 'prepared', ...(time && { time }), snapshot: local }
}

async function report(
  situation: Situation,
  recorded: Restoration,
  source: Source & RestoredBy,
  observed: ObservedState,
): Promise<void> {
  const { session } = situation
  const { cluster, emit } = session
  const { revision } = source.snapshot
  reportNewCluster(session, recorded)
  emit({
    type: 'note',
    message: `the cluster has the data of ${source.from}${revisionsText(revision, observed)}`,
  })
  if (!isRaised(revision ?? 0, observed))
    emit({
      type: 'warning',
      message: `etcd ${cluster.version} cannot raise the revision, so clients that keep watching miss changes without an error`,
    })
  refuse(session, asWarnings(await finishWithUndo(situation, recorded, source)))
}
