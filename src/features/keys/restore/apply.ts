import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { storedSuggestion, suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import { keyText } from '../key-text.ts'
import type { MemberConnection } from '../member.ts'
import { firstOf, keysText, type Selection } from '../selection.ts'
import { limitsOf } from './checks.ts'
import { keepDefaultAccounts } from './default-accounts.ts'
import type { Omissions } from './left-out.ts'
import type { KeyRestorePlan } from './plan.ts'
import { sleepIn } from './quiet.ts'
import { undoCommand } from './request.ts'
import { findLost } from './verify.ts'
import { writeSteps, type WriteResult } from './write.ts'

/** The result among the events of `keys restore --json`. */
export interface KeysRestoredJson extends Omissions {
  v: 1
  type: 'keys-restored'
  /** Also counts the writes of interrupted runs. */
  written: number
  /** The keys that other clients have written meanwhile. Bytes that are not printable are written as `\xHH`. */
  conflicts: string[]
  /** The keys that a client has deleted within seconds after they were written. */
  deletedAgain: string[]
  /** The keys that needed no write, but were deleted during the run. */
  deletedLater: string[]
  /** The argument of `--undo`. Null if there was nothing to write. */
  undoFile: string | null
}

type Run = Selection & { session: Session; member: MemberConnection }

/**
 * The last part of `keys restore`: writes the old values that the user has confirmed, and checks that no client deletes
 * the keys again. `plan.file` has each value before and after the write, so that the restore can be resumed or undone.
 */
export async function applyPlan(run: Run, plan: KeyRestorePlan, options: CommonOptions): Promise<ExitCode> {
  const { session, member } = run
  const { file, remarks } = plan
  const undo = undoCommand(file)
  session.emit({
    type: 'note',
    message: 'the previous values are saved; to undo exactly these writes:',
    lines: [`  ${undo}`],
  })
  const nextSteps = ['run the same command again to resume', `or undo what is written so far: ${undo}`]
  const rethrowWithNextSteps = (error: unknown): never => {
    if (!(error instanceof DeployError) || error.exitCode === exitCode.interrupted) throw error
    const { code, message, host, tried, answered, next } = error
    throw new DeployError({ code, message, host, tried, answered, next: [...next, ...nextSteps], cause: error })
  }
  const { written, conflicts, tooLarge } = await writeWithProgress(run, plan).catch(rethrowWithNextSteps)
  session.emit({ type: 'note', message: `${keysText(written)} written`, ...(written > 0 && { stateChanged: true }) })
  if (tooLarge.length > 0)
    throw new DeployError({
      code: 'value-too-large',
      message: `etcd rejects ${keysText(tooLarge.length)} as too large; ${keysText(written)} written`,
      answered: firstKeyTexts(tooLarge).join('\n'),
      next: [`raise the setting max-request-bytes, then: ${suggest`up`}`, ...nextSteps],
    })
  const { again: deletedAgain, later: deletedLater } = await task(
    session.emit,
    { id: 'verify', what: 'check that the keys stay' },
    (_, onKey) => findLost(member.kv, { ...run, onKey }, plan, () => sleepIn(session)(reactionTimeMs)),
  ).catch(rethrowWithNextSteps)
  await file.finish()
  if (deletedAgain.length > 0)
    session.emit({
      type: 'warning',
      code: 'keys-deleted-again',
      message: `a client has deleted ${keysText(deletedAgain.length)} again: ${firstKeyTexts(deletedAgain).join(', ')}`,
      next: [
        // A plan has `pauses`, in which Kubernetes catches up, only if it restores objects of Kubernetes.
        remarks.pauses === undefined
          ? 'stop the client that deletes them'
          : `Kubernetes deletes objects whose owner is missing, or whose namespace or CRD is Terminating; undo that deletion first: ${suggest`keys log ${run.args}`}`,
        `then repeat the restore: ${suggest`${storedSuggestion(file.header.command)}`}`,
      ],
    })
  if (deletedLater.length > 0)
    session.emit({
      type: 'warning',
      code: 'deletion-continues',
      message: `a client has deleted ${keysText(deletedLater.length)} during the restore: ${firstKeyTexts(deletedLater).join(', ')}`,
      next: [`to bring these back too: ${suggest`${storedSuggestion(file.header.command)}`}`],
    })
  // The first line warns of objects that lose their owner, and the others are commands that replace them.
  const [disowned, ...commands] = remarks.disowned ?? []
  if (disowned !== undefined)
    session.emit({ type: 'warning', code: 'owner-replaced', message: disowned, next: commands })
  if (conflicts.length > 0) {
    const message = `other clients have written ${keysText(conflicts.length)} meanwhile, and their writes stay:`
    session.emit({ type: 'note', message, lines: firstKeyTexts(conflicts).map((line) => `  ${line}`) })
  }
  const result = {
    written,
    conflicts: conflicts.map(keyText),
    deletedAgain: deletedAgain.map(keyText),
    deletedLater: deletedLater.map(keyText),
    undoFile: file.path,
  }
  return reportResult(session, plan, options, result)
}

/**
 * Warns of the keys that were left out, prints the JSON, and returns the exit code: 4 if a key that the user wants back
 * is not as it was. `lacksUnmarked` says that a Kubernetes object was left out because its deletion had already begun
 * at the restored moment.
 */
export function reportResult(
  session: Session,
  { file, isStillDeleting, remarks: { leftOut, leftOutKeys, lacksUnmarked = false } }: KeyRestorePlan,
  options: CommonOptions,
  result: Omit<KeysRestoredJson, 'v' | 'type' | keyof Omissions>,
): ExitCode {
  const sameCommand = storedSuggestion(file.header.command)
  if (leftOut.undecryptable > 0)
    session.emit({
      type: 'warning',
      code: 'keys-undecryptable',
      message: `left out: ${keysText(leftOut.undecryptable)} that kube-apiserver may be unable to decrypt`,
      next: [
        `if each kube-apiserver has the provider and key of that time: ${suggest`${sameCommand} --allow-undecryptable`}`,
        'if a controller has replaced one meanwhile, restore that key with --exact --overwrite too',
      ],
    })
  if (leftOut.taken > 0)
    session.emit({
      type: 'warning',
      code: 'service-address-taken',
      message: `left out: ${countText(leftOut.taken, 'Service')} whose address or port is taken`,
      next: [`create each again from its manifest, or delete the other Service and run: ${suggest`${sameCommand}`}`],
    })
  if (lacksUnmarked)
    session.emit({
      type: 'warning',
      code: 'keys-terminating',
      message: `left out: ${keysText(leftOut.terminating)} whose deletion had already begun at that moment`,
      next: [`to bring them back, choose an earlier moment or backup: ${suggest`backup list`}`],
    })
  const json: KeysRestoredJson = { v: 1, type: 'keys-restored', ...result, leftOut, leftOutKeys }
  if (options.json === true) session.answer(`${JSON.stringify(json)}\n`)
  const unsafeToWrite = leftOut.undecryptable + leftOut.taken + leftOut.disowned + leftOut.bound
  const changedByOthers = result.conflicts.length + result.deletedAgain.length + result.deletedLater.length
  return changedByOthers + unsafeToWrite === 0 && !lacksUnmarked && !isStillDeleting ? exitCode.done : exitCode.differs
}

/** The time that clients get to react to the restored keys. */
const reactionTimeMs = 3000

/** Writes the keys, and emits the same events as a change of a host does, so that the usual progress output shows. */
async function writeWithProgress(
  { session: { emit, signal }, member, root }: Run,
  { file, preview, isResumed }: KeyRestorePlan,
): Promise<WriteResult> {
  const change = { id: 'keys', host: member.name, what: 'write the keys' }
  const why = file.header.origin
  const startMs = performance.now()
  let nextReportMs = 0
  const onProgress = (done: number): void => {
    if (performance.now() < nextReportMs && done < preview.count) return
    nextReportMs = performance.now() + 100
    emit({ type: 'progress', ...change, state: `${done.toLocaleString('en-US')} of ${keysText(preview.count)}` })
  }
  const writing = { kv: member.kv, limits: limitsOf(member.observed), signal }
  const afterFirstPause = async (): Promise<void> => {
    // If Kubernetes was deleting a namespace, it may have deleted the restored ServiceAccount `default` during the
    // pause, so write that again. Not on a resumed run: since the interruption, Pods may have begun to use a new one.
    const keys = isResumed ? [] : await keepDefaultAccounts(file, root, writing)
    const message = `written again, as Kubernetes had not yet noticed the restore: ${firstKeyTexts(keys).join(', ')}`
    const lines = ['  if a Pod was created there in the last three seconds, delete it: its token is no longer valid']
    if (keys.length > 0) emit({ type: 'note', message, lines })
  }
  emit({ type: 'wave', number: 1, changes: [{ ...change, why }] })
  emit({ type: 'change-begin', ...change, why })
  let outcome: 'done' | 'failed' = 'failed'
  try {
    const written = await writeSteps(file, { ...writing, onProgress, afterFirstPause })
    outcome = 'done'
    return written
  } finally {
    emit({ type: 'change-end', ...change, outcome, durationMs: Math.round(performance.now() - startMs) })
    // A transaction whose answer was lost may have been applied, so the exact number is unknown.
    if (outcome === 'failed') emit({ type: 'note', message: 'a part of the keys may be written', stateChanged: true })
  }
}

function firstKeyTexts(keys: readonly Buffer[]): string[] {
  return firstOf(keys.slice(0, 10).map(keyText), 10, keys.length)
}
