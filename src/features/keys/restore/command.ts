import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { storedSuggestion, suggest } from '#base/suggest.ts'
import { AnotherRun } from '#engine/locks.ts'
import { refuse } from '#engine/refuse.ts'
import { withSpools, type NewSpool } from '#features/past/api.ts'
import { checkAdmitted, unfinishedOperation } from '#preflight/unfinished.ts'
import { notConfirmed } from '#session/confirm.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { withMember, type MemberConnection } from '../member.ts'
import { keysText } from '../selection.ts'
import { applyPlan, reportResult } from './apply.ts'
import { cautions, checkRoomForKeys, limitsOf } from './checks.ts'
import { leftOutLines } from './left-out.ts'
import { begunText, newKeyRestorePlan, resumedKeyRestorePlan, type KeyRestorePlan } from './plan.ts'
import { sleepIn } from './quiet.ts'
import {
  readKeyRestoreRequest,
  resumes,
  undoCommand,
  type KeyRestoreRequest,
  type KeyRestoreOptions,
} from './request.ts'
import { UndoFile } from './undo-file.ts'

/**
 * `keys restore`: brings back the keys with the prefix `text` as they were at an earlier moment. With `--undo` it
 * reverts such a restore, and with `--abort` it gives up an interrupted one.
 */
export function keysRestore(text: string, options: KeyRestoreOptions): Promise<ExitCode> {
  const about = { command: 'keys restore' }
  return toExitCode(options, async () => {
    if (options.abort === true) {
      if (text !== '') throw usageError('--abort takes no prefix')
      return withSession(about, options, (session) => withLocks(session, giveUp))
    }
    const request = await readKeyRestoreRequest(text, options)
    return withSession(about, options, (session) =>
      withSpools(session.state.snapshotFolder(), (newSpool) =>
        withMember(session, (member) => restore({ session, member, options, newSpool }, request)),
      ),
    )
  })
}

interface Run {
  session: Session
  member: MemberConnection
  options: KeyRestoreOptions
  /** Creates a temporary local store for keys and their values. */
  newSpool: NewSpool
}

async function restore(run: Run, request: KeyRestoreRequest): Promise<ExitCode> {
  const { session, options } = run
  const { target } = request
  const search = { ...run, ...request }
  const interrupted = await findRestoreToResume(run, request)
  const plan = await (interrupted
    ? resumedKeyRestorePlan(interrupted, request)
    : newKeyRestorePlan(search, request, options, sleepIn(session)))
  // The plan is an undo file with the old and new value of each key. A new one is temporary. Once saved, it counts as
  // an unfinished restore until `finish` is called, and a later run can resume or undo it.
  let isPlanSaved = plan.isResumed
  const savePlan = async (): Promise<void> => {
    if (!isPlanSaved) await plan.file.begin()
    isPlanSaved = true
  }
  try {
    const hasWrites = await confirmPlan(run, plan)
    // Save the plan before locking. If another run holds the locks, etcd may compact the old values before a retry.
    if (hasWrites && target.kind !== 'undo') await savePlan()
    return await withLocks(session, async (locked) => {
      // Mark the restore that is being undone as finished, so that no later run resumes it.
      if (target.kind === 'undo') await target.file.finish()
      if (!hasWrites)
        return reportResult(session, plan, options, {
          written: 0,
          conflicts: [],
          deletedAgain: [],
          deletedLater: [],
          undoFile: null,
        })
      await savePlan()
      // The hosts log the runs that change the cluster. Only scripts are detected as changes, and these writes use
      // etcd's API, so report them.
      locked.fence.log?.onChange()
      return applyPlan({ ...search, session: locked }, plan, options)
    })
  } catch (error) {
    if (isPlanSaved && error instanceof AnotherRun)
      error.next.push('then run the same command again: the old values are saved, also from a compaction')
    throw error
  } finally {
    if (!isPlanSaved) await plan.file.discard()
  }
}

/** Returns the unfinished restore that this command resumes, if any. Warns of the other unfinished restores. */
async function findRestoreToResume(
  { session, member }: Run,
  request: KeyRestoreRequest,
): Promise<UndoFile | undefined> {
  const files = await UndoFile.unfinished(session.state.snapshotFolder(), session.cluster.name)
  const pathToUndo = request.target.kind === 'undo' ? request.target.file.path : undefined
  const clusterFiles = files.filter(({ header, path }) => header.clusterId === member.clusterId && path !== pathToUndo)
  const resumedFile = clusterFiles.findLast(({ header }) => resumes(request, header, Date.now()))
  for (const file of clusterFiles.filter((each) => each !== resumedFile))
    session.emit({
      type: 'warning',
      message: `the restore of ${begunText(file)} is unfinished`,
      next: [
        `resume it: ${suggest`${storedSuggestion(file.header.command)}`}`,
        `or give it up: ${suggest`keys restore --abort`}`,
      ],
    })
  return resumedFile
}

/** Shows the plan, checks it and asks. Returns false if there is nothing to do. */
async function confirmPlan({ session, member }: Run, plan: KeyRestorePlan): Promise<boolean> {
  const { file, preview, remarks, isResumed, historyRevision } = plan
  const { emit, cluster } = session
  const { origin } = file.header
  const lines = [...preview.lines(), ...leftOutLines(remarks), ...remarks.cautions.map((line) => `  ! ${line}`)]
  if (preview.count === 0) {
    if (!isResumed) emit({ type: 'note', message: `nothing to write, compared with ${origin}`, lines })
    // A resumed restore without remaining writes must still be verified and marked as finished.
    return isResumed
  }
  if (isResumed) lines.push(`  to give it up instead: ${suggest`keys restore --abort`}`)
  const heading = isResumed ? `resume the restore of ${begunText(file)}, to ${origin}` : `restore to ${origin}`
  const warnings = cautions(preview, limitsOf(member.observed), Boolean(remarks.pauses?.length)).map(
    (line) => `  ! ${line}`,
  )
  emit({ type: 'note', message: `${heading}:`, lines: [...lines, ...warnings] })
  const operation = unfinishedOperation(member.observed, await session.state.record.read())
  refuse(session, [
    ...checkAdmitted({ command: 'keys restore' }, operation, { cluster, observed: member.observed }),
    ...checkRoomForKeys(member.observed, preview.growthBytes, historyRevision),
  ])
  if (!(await session.ask.confirm(`Write ${keysText(preview.count)} in ${cluster.name}?`, '--yes')))
    throw notConfirmed()
  return true
}

async function giveUp(session: Session): Promise<ExitCode> {
  const files = await UndoFile.unfinished(session.state.snapshotFolder(), session.cluster.name)
  if (files.length === 0) session.emit({ type: 'note', message: 'no restore of keys is unfinished' })
  for (const file of files) {
    await file.finish()
    const message = `the restore of ${begunText(file)} is given up; to undo what it has written:`
    session.emit({
      type: 'note',
      message,
      lines: [`  ${undoCommand(file)}`],
      stateChanged: true,
    })
  }
  return exitCode.done
}
