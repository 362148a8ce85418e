import { existsSync } from 'node:fs'

import { quoteFileName } from '#base/quote.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { asWarnings, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { savedTime } from '#etcd/snapshot/saved-time.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { RestoredBy } from '#features/backups/api.ts'
import { readSnapshot } from '#features/past/api.ts'
import type { ObservedState } from '#observe/state.ts'
import type { LockDecision } from '../locks/announce.ts'
import type { HostFile } from '../on-hosts/host-file.ts'
import { checkNoneLost, lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { uploadOnce } from '../on-hosts/upload.ts'
import { replaceName, restoreName } from '../operation-names.ts'
import { goneOption, recordOf, type Choice, type Planning, type TakeData } from '../plan.ts'
import { localData, timeOfPoint } from '../replay/replayed.ts'
import { checkRestore } from '../restore/checks.ts'
import { backupData } from '../restore/data.ts'
import { confirmGone, namedGone } from '../restore/gone.ts'
import { warnOfNewerSnapshot } from '../restore/newer-snapshots.ts'
import { warnOfReplaced } from '../restore/old-cluster.ts'
import { updateOlderPki } from '../restore/older-pki.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { isRaised, reportNewCluster, warnOfCount } from '../restore/report.ts'
import { raiseFor, revisionsText } from '../restore/revision.ts'
import type { Situation } from '../restore/situation.ts'
import { checkSnapshotFits, isRead } from '../restore/snapshot-fits.ts'
import { testFile } from '../restore/test-file.ts'
import { announceUsers } from '../users/announce.ts'
import { chooseData, requestOf } from './choose-data.ts'
import { confirmReplacing } from './confirm-replacing.ts'
import { checkHosts, checkIsLost, checkSameSnapshot } from './restore-checks.ts'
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
  const now = { ...planning, options, named: namedGone(options), local }
  warnOfCount(session, now.gone)
  const typed = wordsFor(local?.from, given, options)
  const asked = typed.map(quoteFileName).join(' ')
  // The hosts come first, because fetching and testing a backup takes long.
  await refuseUnfitHosts(now, typed)
  const source = local ?? (await backupOf(now, given, options, asked))
  const record = await recordFor(now, source, asked)
  const request = local ? 'other' : requestOf({ ...given, moment: given.moment, journal: options.journal !== false })
  if (request !== 'other' && settled === undefined && now.survivors.length === 0)
    await warnOfNewerSnapshot(session, source.snapshot.revision ?? 0, (file) => commandLine(now, [file]))
  return {
    record,
    named: now.named,
    snapshot: onController(source),
    check: () => checkSource(now, source),
    confirm: () => confirm(now, source, record),
    report: (recorded, observed) => report(now, recorded, { ...source, request }, observed),
  }
}

function onController({ snapshot }: Source): SnapshotToRestore | undefined {
  return 'onHost' in snapshot ? undefined : snapshot
}

function recordFor(now: Restore, source: Source, asked: string): Promise<OperationRecord> {
  const { from, snapshot } = source
  const { file, sha256 } = onController(source) ?? {}
  const data = { label: from, file, sha256, revision: snapshot.revision ?? 0 }
  return recordOf(now, {
    name: now.options.replace === true ? replaceName : restoreName,
    finish: commandLine(now, [from]),
    args: { from, asked, hasOldAuth: hasOldAuth(now), sha256, source: data },
  })
}

function hasOldAuth({ options, settled }: Restore): true | undefined {
  return options.allowOldAuth ?? settled?.hasOldAuth
}

/** The command that restores `source`, with `--gone` for all hosts that do not answer. */
function commandLine(now: Restore, source: Suggestion, replaces = now.options.replace === true): string {
  const unproven = now.local?.snapshot.isProven === false && '--skip-hash-check'
  const oldAuth = hasOldAuth(now) === true && '--allow-old-auth'
  const oldLocks = now.options.allowOldLocks === true && '--allow-old-locks'
  return suggest`snapshot restore ${replaces && '--replace'} ${source} ${unproven} ${oldAuth} ${oldLocks} ${goneOption(now)}`
}

async function checkSource({ session, settled, found }: Planning, source: Source): Promise<Problem[]> {
  const about = source.kind === 'file' ? { ...source.snapshot, file: source.from } : source.snapshot
  if (settled === undefined || found.own === undefined) return checkRestore(session, about)
  return [...checkSameSnapshot(found.own, about), ...checkSnapshotFits(session.cluster, about)]
}

/** A large file is uploaded before the question, because it is tested on its host. */
async function confirm(now: Restore, source: Source, record: OperationRecord): Promise<TakeData> {
  const { session } = now
  const { snapshot } = source
  const file = onController(source)
  await confirmGone(now, now.named, record.finish)
  const users = await announceUsers(now, restorationOf(record), 'onHost' in snapshot ? snapshot.onHost : snapshot)
  const time = source.kind === 'file' ? file && savedTime(file) : source.time
  const decideLocks = (): Promise<LockDecision> => now.locks.decide(snapshot, time)
  // Data that the controller cannot read is most likely damaged, which its test reports better.
  const early = isRead(snapshot) ? await decideLocks() : undefined
  let copy: Restoration['copy']
  const accept = async (uploaded?: HostFile): Promise<void> => {
    if (now.clusterId === undefined) return
    if (file !== undefined && (source.kind !== 'backup' || !isRead(file))) await testFile(session, file, uploaded)
    const { leftOut } = early ?? (await decideLocks())
    warnOfReplaced(session, record)
    copy = await confirmReplacing(now, source, now.options, leftOut)
    await updateOlderPki(now)
  }
  let onHost = 'onHost' in snapshot ? snapshot.onHost : undefined
  if (file !== undefined && staysOnHosts(session.cluster, file)) onHost = await uploadOnce(session, file, accept)
  else await accept()
  return async () => {
    const raise = await raiseFor(now, snapshot.revision ?? 0)
    return { ...users, onHost, copy, raise, ...(await decideLocks()).recorded }
  }
}

/** A refusal also lists the problems of the file, so that the user can fix all at once. */
async function refuseUnfitHosts(now: Restore, typed: Suggestion): Promise<void> {
  const { session, options, local } = now
  const again = options.clusterId === undefined ? typed : words`${typed} --cluster-id ${options.clusterId}`
  const lines = { same: commandLine(now, again), replacing: commandLine(now, again, true) }
  if (options.onlyIfLost === true && now.found.own === undefined)
    refuse(session, checkIsLost(session.cluster, now.observed, lines.replacing))
  const ofHosts = await checkHosts(now, now.named, lines)
  const isRefused = ofHosts.some(({ warning }) => warning !== true)
  const ofFile = isRefused && local !== undefined ? checkSnapshotFits(now.whole.cluster, local.snapshot) : []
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
  const { backup } = point
  const local = await localData(session, point)
  if (local === undefined)
    return { from: backup.name, kind: 'backup', time: backup.time, snapshot: await backupData(session, backup) }
  const time = timeOfPoint(point)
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
    message: `the cluster has the data of ${source.from}${revisionsText(revision, observed)}`,
  })
  if (!isRaised(revision ?? 0, observed))
    emit({
      type: 'warning',
      message: `etcd ${cluster.version} cannot raise the revision, so clients that keep watching miss changes without an error`,
    })
  refuse(session, asWarnings(await finishWithUndo(now, recorded, source)))
}
