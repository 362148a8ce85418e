import { existsSync } from 'node:fs'

import { quoteFileName } from '#base/quote.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { chooseData, localData, readSnapshot, pointRequest, timeOfPoint } from '#features/past/api.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { checkSnapshotFits, isDatabaseReadable } from '#preflight/data/snapshot-fits.ts'
import { refuseRiskyLocks, settleLocks, recordLocks, lockFactsOnceSettled } from '../locks/confirm.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { withUploaded } from '../on-hosts/upload.ts'
import { replaceName, restoreName } from '../operation-names.ts'
import { deadHostsOption, buildRestoreRecord, type Choice, type Planning, type TakeData } from '../plan.ts'
import { backupData, locationOfData } from '../restore/data.ts'
import { confirmDeadHosts, namedDeadHosts } from '../restore/dead-hosts.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { isRaised, reportNewCluster, warnOfCount } from '../restore/report.ts'
import { readRevisionRaise, revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { testFile } from '../restore/test-file.ts'
import { announceUsers } from '../users/announce.ts'
import { decideRestore, type RestoreFacts } from './decide.ts'
import { keepPresent, servingDatabases, plannedCopy } from './present-data.ts'
import { askToReplace } from './question.ts'
import { checkHosts, checkIsLost, checkSameSnapshot } from './refusals.ts'
import type { SnapshotRestoreOptions } from './restore.ts'
import type { SourceArgument, RestoreSource } from './source.ts'
import { finishWithUndo } from './undo.ts'

interface RestoreSituation extends Planning {
  options: SnapshotRestoreOptions
  /** The hosts that the user has declared dead with `--gone`. */
  named: readonly string[]
  /** The file that the command line names, which is verified already. */
  local: RestoreSource<SnapshotToRestore> | undefined
}

/**
 * Chooses the data for `snapshot restore`: a file, a backup, or the data of a moment. Returns it with the steps that
 * check, confirm and report the restore.
 *
 * `planning` describes the cluster. Its `session` has only the hosts of the new cluster, and `fullSession` all hosts.
 * `gone` are the members whose hosts are dead, and `survivors` those that still have their database. `settled` is the
 * record of an interrupted run that has already fixed which data is restored.
 */
export async function namedData(
  planning: Planning,
  options: SnapshotRestoreOptions,
  sourceArgs: SourceArgument,
): Promise<Choice> {
  const { fullSession, beforeRestore, session, settled, store } = planning
  const lost =
    settled === undefined ? [] : await lostUnlessQuorumCanReturn(fullSession, settled, store, beforeRestore.observed)
  refuse(session, checkNoneLost(lost, beforeRestore.observed))
  const givenFile = await sourceArgs.file?.(session)
  const situation = { ...planning, options, named: namedDeadHosts(options), local: givenFile }
  warnOfCount(session, situation.gone)
  const sourceWords = wordsFor(givenFile?.from, sourceArgs, options)
  // The arguments that select the data are recorded, so that a later run can tell whether it asks for the same.
  const asked = sourceWords.map(quoteFileName).join(' ')
  // The hosts come first, because fetching and testing a backup takes long.
  await refuseUnfitHosts(situation, sourceWords)
  const source = givenFile ?? (await fetchBackupSource(situation, sourceArgs, options, asked))
  const record = await recordFor(situation, source, asked)
  // Whether the user asks for the newest backup, with or without its journal, or for `other` data.
  const request = givenFile
    ? 'other'
    : pointRequest({ ...sourceArgs, moment: sourceArgs.moment, journal: options.journal !== false })
  // The user wants the newest data, and no member is left. A snapshot on the controller may be newer than the backups.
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

function onController({ snapshot }: RestoreSource): SnapshotToRestore | undefined {
  return 'onHost' in snapshot ? undefined : snapshot
}

function recordFor(situation: RestoreSituation, source: RestoreSource, asked: string): Promise<OperationRecord> {
  const { from, snapshot } = source
  const { file, sha256 } = onController(source) ?? {}
  const data = { label: from, file, sha256, revision: snapshot.revision ?? 0 }
  // `wasClaimed`: this run resumes a restore whose record only the hosts had. So this controller has no file with which
  // to undo it. The record names the old cluster's databases, so plan to download one of them.
  const lacksUndo = situation.beforeRestore.wasClaimed === true && situation.options.snapshot !== false
  const copy = lacksUndo ? plannedCopy(situation.session, situation.settled?.oldUsers?.databases ?? []) : undefined
  return buildRestoreRecord(situation, {
    name: situation.options.replace === true ? replaceName : restoreName,
    finish: commandLine(situation, [from]),
    args: { from, asked, hasOldAuth: hasOldAuth(situation), sha256, source: data, ...(copy && { copy }) },
  })
}

/** Whether this run or the interrupted one has `--allow-old-auth`. */
function hasOldAuth({ options, settled }: RestoreSituation): true | undefined {
  return options.allowOldAuth ?? settled?.hasOldAuth
}

/** The command that restores `source`, with `--gone` for all hosts that do not answer. */
function commandLine(
  situation: RestoreSituation,
  source: Suggestion,
  replaces = situation.options.replace === true,
): string {
  const skipHashCheck = situation.local?.snapshot.isProven === false && '--skip-hash-check'
  const oldAuth = hasOldAuth(situation) === true && '--allow-old-auth'
  const oldLocks = situation.options.allowOldLocks === true && '--allow-old-locks'
  return suggest`snapshot restore ${replaces && '--replace'} ${source} ${skipHashCheck} ${oldAuth} ${oldLocks} ${deadHostsOption(situation)}`
}

async function checkSource({ session, settled, beforeRestore }: Planning, source: RestoreSource): Promise<Problem[]> {
  // Messages name the file that the user has given, not its unpacked copy.
  const about = source.kind === 'file' ? { ...source.snapshot, file: source.from } : source.snapshot
  if (settled === undefined || beforeRestore.resumedRecord === undefined) return checkRestore(session, about)
  return [...checkSameSnapshot(beforeRestore.resumedRecord, about), ...checkSnapshotFits(session.cluster, about)]
}

/**
 * Shows what the restore will do, and asks. Returns the function that collects the last facts for the record. A large
 * file is uploaded before the question, because it is tested on its host.
 */
async function confirm(situation: RestoreSituation, source: RestoreSource, record: OperationRecord): Promise<TakeData> {
  const { session } = situation
  const { snapshot } = source
  const file = onController(source)
  const time = source.kind === 'file' ? file && savedTime(file) : source.time
  const replaces = situation.clusterId !== undefined
  await confirmDeadHosts(situation, situation.named, record.finish)
  const users = await announceUsers(situation, restorationOf(record), locationOfData(snapshot))
  // A file that the controller cannot read is most likely damaged. Test it first, which gives a clearer error than the
  // attempt to read the clients' locks in it.
  if (replaces && file !== undefined && !isDatabaseReadable(file)) await testFile(session, file)
  const decision = decideRestore(await readRestoreFacts(situation, source, time))
  refuseRiskyLocks(situation, decision.locks)

  const testAndAsk = async (uploaded?: HostFile): Promise<Pick<Restoration, 'onHost' | 'copy'>> => {
    const onHost = 'onHost' in snapshot ? snapshot.onHost : uploaded
    if (!replaces) return { onHost, copy: undefined }
    if (file !== undefined && isDatabaseReadable(file) && source.kind !== 'backup')
      await testFile(session, file, uploaded)
    warnOfReplaced(session, record)
    return { onHost, copy: await keepPresent(situation, decision, (saved) => askToReplace(situation, decision, saved)) }
  }
  const locations = await (file && staysOnHosts(session.cluster, file)
    ? withUploaded(session, file, testAndAsk)
    : testAndAsk())
  return async () => {
    if (replaces) await updateOlderPki(situation)
    const raise = await readRevisionRaise(situation, snapshot.revision ?? 0)
    // Clients' locks (keys with a short lease) may have changed hands during the question, so check them again. Without
    // an old cluster, there was no question.
    const locks = replaces ? await settleLocks(situation, snapshot, time, decision.locks) : decision.locks
    return { ...users, ...locations, raise, ...recordLocks(situation, locks) }
  }
}

async function readRestoreFacts(
  situation: RestoreSituation,
  source: RestoreSource,
  time: string | undefined,
): Promise<RestoreFacts> {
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
async function refuseUnfitHosts(situation: RestoreSituation, sourceWords: Suggestion): Promise<void> {
  const { session, options, local } = situation
  const again = options.clusterId === undefined ? sourceWords : words`${sourceWords} --cluster-id ${options.clusterId}`
  const lines = { same: commandLine(situation, again), replacing: commandLine(situation, again, true) }
  // With `onlyIfLost`, the cluster may be replaced only if no host has a member any more.
  if (options.onlyIfLost === true && situation.beforeRestore.resumedRecord === undefined)
    refuse(session, checkIsLost(session.cluster, situation.observed, lines.replacing))
  const hostProblems = await checkHosts(situation, situation.named, lines)
  const isRefused = hostProblems.some(({ warning }) => warning !== true)
  const fileProblems =
    isRefused && local !== undefined ? checkSnapshotFits(situation.fullSession.cluster, local.snapshot) : []
  refuse(session, [...fileProblems, ...hostProblems])
}

/** The arguments that select the data. */
function wordsFor(
  file: string | undefined,
  { name, copies, moment }: SourceArgument,
  options: SnapshotRestoreOptions,
): Suggestion {
  const word = file ?? name ?? copies?.directory
  const { at, revision, journal } = options
  return [
    ...(word === undefined ? (moment === undefined ? ['--latest'] : []) : [word]),
    ...(at === undefined ? [] : ['--at', at]),
    ...(revision === undefined ? [] : ['--revision', revision]),
    ...(journal === false ? ['--no-journal'] : []),
  ]
}

/**
 * Chooses the data if the command line names no file. A resumed restore keeps the backup in its record: newer ones may
 * exist meanwhile, and the host that had it may be gone.
 */
async function fetchBackupSource(
  situation: Situation,
  { name, copies, moment }: SourceArgument,
  options: SnapshotRestoreOptions,
  asked: string,
): Promise<RestoreSource> {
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
  const prepared = await localData(session, point)
  if (prepared === undefined)
    return { from: backup.name, kind: 'backup', time: backup.time, snapshot: await backupData(session, backup) }
  const time = timeOfPoint(point)
  return { from: prepared.file, kind: 'prepared', ...(time && { time }), snapshot: prepared }
}

async function report(
  situation: Situation,
  recorded: Restoration,
  source: RestoreSource & RestoredBy,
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
