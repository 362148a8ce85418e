import { existsSync } from 'node:fs'

import { quoteFileName } from '#base/quote.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { chooseData, localData, readSnapshot, pointRequest, pointText, timeOfPoint } from '#features/past/api.ts'
import { checkSnapshotFits } from '#preflight/data/snapshot-fits.ts'
import { checkController } from '#session/operation/check-controller.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { replaceName, restoreName } from '../operation-names.ts'
import { backupData } from '../restore/data.ts'
import { namesOf } from '../restore/members.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { checkRestore } from '../restore/obstacles.ts'
import { goneOption, namedDeadHosts, type RestoreOptions } from '../restore/options.ts'
import { warnOfCount } from '../restore/report.ts'
import type { Situation } from '../restore/situation.ts'
import { draftRecord } from '../restore/write-record.ts'
import { plannedCopy } from './present-data.ts'
import { checkHosts, checkIsLost, checkSameSnapshot } from './refusals.ts'
import { onController, type RestoreSource, type SourceArgument, type SourceOptions } from './source.ts'

export interface SnapshotRestoreOptions extends RestoreOptions, SourceOptions {
  replace?: true
  /** With `replace`: ends the cluster that `pki/` records only if no host has a member any more. */
  onlyIfLost?: true
}

export interface ChosenSource {
  source: RestoreSource & RestoredBy
  /** The operation record, still without the decisions about locks, users and the undo. */
  draft: OperationRecord
}

/** Chooses the data for `snapshot restore`: a file, a backup, or the data of a moment. Refuses unfit hosts and data. */
export async function chooseRestoreSource(
  situation: Situation,
  sourceArgs: SourceArgument,
  givenOptions: SnapshotRestoreOptions,
): Promise<ChosenSource> {
  const { fullSession, observation, session, settled, store } = situation
  const lost = settled && (await lostUnlessQuorumCanReturn(fullSession, settled, store, observation.observed))
  refuse(session, checkNoneLost(lost ?? [], observation.observed))
  const givenFile = await sourceArgs.file?.(session)
  // The options that a repeated command needs.
  const { skipHashCheck: _, ...otherOptions } = givenOptions
  const options: SnapshotRestoreOptions = {
    ...otherOptions,
    ...(givenFile?.snapshot.isProven === false && { skipHashCheck: true }),
    ...(settled?.hasOldAuth && { allowOldAuth: true }),
  }
  warnOfCount(session, situation.gone)
  const sourceWords = wordsFor(givenFile?.from, sourceArgs, options)
  // The hosts come first, because fetching and testing a backup takes long.
  await refuseUnfitHosts(situation, sourceWords, givenFile?.snapshot, options)

  // The arguments that select the data are recorded, so that a later run can tell whether it asks for the same.
  const asked = sourceWords.map(quoteFileName).join(' ')
  const source = givenFile ?? (await fetchBackupSource(situation, sourceArgs, options, asked))
  const draft = await recordFor(situation, source, asked, options)
  // Whether the user asks for the newest backup, with or without its journal, or for `other` data.
  const request = givenFile
    ? 'other'
    : pointRequest({ ...sourceArgs, moment: sourceArgs.moment, journal: options.journal !== false })
  // The user wants the newest data, and no member is left. A snapshot on the controller may be newer than the backups.
  if (request !== 'other' && settled === undefined && situation.survivors.length === 0)
    await warnOfNewerSnapshot(session, source.snapshot.revision ?? 0, (file) => commandLine([file], options))
  await session.sharing?.provePassphrase()
  refuse(session, await checkSource(situation, source))
  await checkController(session, draft, situation.observed)
  return { source: { ...source, request }, draft }
}

function recordFor(
  situation: Situation,
  source: RestoreSource,
  asked: string,
  options: SnapshotRestoreOptions,
): Promise<OperationRecord> {
  const { from, snapshot } = source
  const { file, sha256 } = onController(source) ?? {}
  const data = { label: from, file, sha256, revision: snapshot.revision ?? 0 }
  // `wasClaimed`: this run resumes a restore whose record only the hosts had. So this controller has no file with which
  // to undo it. The record names the old cluster's databases, so plan to download one of them.
  const lacksUndo = situation.observation.wasClaimed === true && options.snapshot !== false
  const copy = lacksUndo ? plannedCopy(situation.session, situation.settled?.oldUsers?.databases ?? []) : undefined
  return draftRecord(situation, {
    name: options.replace === true ? replaceName : restoreName,
    finish: commandLine([from], options, namesOf(situation.gone)),
    args: { from, asked, hasOldAuth: options.allowOldAuth, sha256, source: data, ...(copy && { copy }) },
  })
}

/**
 * The command that restores `source`. By default `--gone` has only the hosts that the user has named, so that the
 * command does not skip the question about the others.
 */
function commandLine(source: Suggestion, options: SnapshotRestoreOptions, gone = namedDeadHosts(options)): string {
  const skipHashCheck = options.skipHashCheck === true && '--skip-hash-check'
  const oldAuth = options.allowOldAuth === true && '--allow-old-auth'
  const oldLocks = options.allowOldLocks === true && '--allow-old-locks'
  return suggest`snapshot restore ${options.replace === true && '--replace'} ${source} ${skipHashCheck} ${oldAuth} ${oldLocks} ${goneOption(gone)}`
}

async function checkSource({ session, settled, observation }: Situation, source: RestoreSource): Promise<Problem[]> {
  // Messages name the file that the user has given, not its unpacked copy.
  const about = source.kind === 'file' ? { ...source.snapshot, file: source.from } : source.snapshot
  if (settled === undefined || observation.resumedRecord === undefined) return checkRestore(session, about)
  return [...checkSameSnapshot(observation.resumedRecord, about), ...checkSnapshotFits(session.cluster, about)]
}

/** A refusal also lists the problems of the given `file`, so that the user can fix all at once. */
async function refuseUnfitHosts(
  situation: Situation,
  sourceWords: Suggestion,
  file: SnapshotToRestore | undefined,
  options: SnapshotRestoreOptions,
): Promise<void> {
  const { session } = situation
  const again = options.clusterId === undefined ? sourceWords : words`${sourceWords} --cluster-id ${options.clusterId}`
  const lines = {
    same: commandLine(again, options, namesOf(situation.gone)),
    replacing: commandLine(again, { ...options, replace: true }),
  }
  // With `onlyIfLost`, the cluster may be replaced only if no host has a member any more.
  if (options.onlyIfLost === true && situation.observation.resumedRecord === undefined)
    refuse(session, checkIsLost(session.cluster, situation.observed, lines.replacing))
  const hostProblems = await checkHosts(situation, namedDeadHosts(options), lines)
  const isRefused = hostProblems.some(({ warning }) => warning !== true)
  const fileProblems = isRefused && file !== undefined ? checkSnapshotFits(situation.fullSession.cluster, file) : []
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
  const description = pointText(point, new Date())
  if (prepared === undefined)
    return {
      from: backup.name,
      kind: 'backup',
      time: backup.time,
      description,
      snapshot: await backupData(session, backup),
    }
  const time = timeOfPoint(point)
  return { from: prepared.file, kind: 'prepared', ...(time && { time }), description, snapshot: prepared }
}
