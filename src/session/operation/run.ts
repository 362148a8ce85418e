import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import type { OperationStep } from '#engine/events.ts'
import type { LocatedRecord } from '#engine/located-record.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { RunOutcome } from '#engine/run-context.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import type { ObservedState } from '#observe/state.ts'
import { admit, type CommandRequest } from '#preflight/admit.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import { checkFormerMembers } from '#preflight/members/former-members.ts'
import { recordedOperation, checkUnfinished, abortLine, recordNames, statesIn } from '#preflight/unfinished.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'
import { runStages, type RunStagesOptions } from '../stages/run-stages.ts'
import { singleChange } from '../stages/scope.ts'
import { keepingLocks } from '../with-locks.ts'
import { withoutNewNodes } from '../without-new-nodes.ts'
import { abortOperation, type AbortOptions, type Cancellation } from './abort.ts'
import { checkController, type Needs } from './check-controller.ts'
import { acceptHostRecord, type ConfirmHostRecord } from './host-records.ts'
import { locatedRecordOf, noteSuspended, type PauseOptions } from './record.ts'
import { movesRecorded } from './recorded-places.ts'
import type { ChangesSoFar } from './recorded.ts'
import { knownOperation, inventoryDifferences, readOperationProgress } from './registry.ts'
import { refuseWrongFlags, snapshotBeforeChange, type BeforeChange, type SnapshotFlags } from './snapshot-before.ts'

export interface OperationOptions extends ChangeOptions, PauseOptions, AbortOptions, SnapshotFlags {}

type OperationName = Exclude<CommandRequest['command'], 'start' | 'restart' | 'up'>

/**
 * An operation is a command that can resume after an interruption. While it is unfinished, the controller and the hosts
 * keep a "record" of it. `runOperation` calls the functions of this interface, mostly in their order here.
 */
export interface Operation {
  /** The name under which its feature has registered it. */
  name: OperationName
  /**
   * Describes what the command is aimed at, so that `admit` can decide whether it may run during an unfinished
   * operation. `CommandRequest` explains the fields.
   */
  target?(
    unfinished: OperationRecord,
    observed: ObservedState,
  ): { node?: NodeName; namesOtherHost?: boolean; takesBack?: boolean }
  /** Verifies a record that only hosts have (a "claim"), as a host could forge it. Also runs before `--abort`. */
  confirmClaim: ConfirmHostRecord
  /** For `--abort`, which can cancel the operation before it has changed a member. */
  cancellation?: Cancellation
  /** Reads the hosts, for `decide`. */
  observe(): Promise<ObservedState>
  /** Plans the run. Returns undefined if there is nothing to do, after it has printed the reason. */
  decide(beforeRun: BeforeRun): Promise<OperationPlan | undefined>
}

/** The state before this run. */
export interface BeforeRun {
  observed: ObservedState
  /** The unfinished operation that this run may resume, suspend or end. */
  unfinished?: OperationRecord
  /** The record of the run that this one resumes. */
  resumedRecord: OperationRecord | undefined
  /** Only hosts had the resumed record. This user has not answered the operation's questions yet, so ask them again. */
  wasClaimed?: true | undefined
  /** The operation that is suspended until this one has ended. */
  suspended: OperationRecord | undefined
}

/** The parts of a run, in their order. */
export interface OperationPlan {
  /** The record, with all facts that the operation replaces, such as old addresses. */
  record: OperationRecord
  /** Finds reasons to refuse, and warnings. */
  check?(): Promise<Problem[]>
  /** What the run needs on the controller, such as secrets. It is checked before the first question. */
  needs?: Needs
  /** Asks the user. Returns the answers that belong in the record. */
  ask?(): Promise<OperationRecord['args'] | void>
  /** The cluster of which a new operation saves a snapshot first, unless `--no-snapshot` is set. */
  snapshot?: BeforeChange | undefined
  /** Edits the inventory. Must first call `saveRecord`, which saves the snapshot and the record. */
  editInventory?(saveRecord: (more?: OperationRecord['args']) => Promise<void>): Promise<EditedInventory>
  /** Changes the hosts, with the edited inventory in the session. By default, runs the stages from the registry. */
  run?(session: Session, about: RunAbout): Promise<RunOutcome<ObservedState>>
  /** Runs before `--continue` or `--no-pause` passes a pause. Returns false if the operation must stay paused. */
  mayPass?(session: Session): Promise<boolean>
  report(session: Session, outcome: RunOutcome<ObservedState>, about: RunAbout): Promise<void>
}

/** The result of `editInventory`: the cluster with the new values. */
export interface EditedInventory {
  cluster: Cluster
  /**
   * Set if code in the inventory computes the value, so that the user must edit it by hand. The operation stays
   * unfinished until then.
   */
  open?: { message: string; next: string }
}

/** The options that `runOperation` has prepared for `runStages`, above all the record and the places of its copies. */
export type RunAbout = { locatedRecord: LocatedRecord } & Pick<RunStagesOptions, 'pauses' | 'scope' | 'operation'>

/**
 * Runs or resumes an operation. The record is written before the inventory, and the inventory before any host is
 * changed. So after an interruption, the record always exists, with the command that finishes the operation and the
 * values that the edit has replaced.
 */
export function runOperation(session: Session, options: OperationOptions, operation: Operation): Promise<ExitCode> {
  return keepingLocks(session, () => runParts(session, options, operation))
}

async function runParts(session: Session, options: OperationOptions, operation: Operation): Promise<ExitCode> {
  const { name, cancellation } = operation
  const { emit } = session
  if (options.abort === true && cancellation !== undefined) return abortOperation(session, operation, cancellation)
  refuseWrongFlags(options)
  await session.sharing?.beforeApplying('all')
  const observed = await operation.observe()
  refuseWithoutLogin(session.cluster, observed)
  const beforeRun = { observed, ...(await findRecords(session, operation, observed)) }
  const plan = await operation.decide(beforeRun)
  if (plan === undefined) return exitCode.done
  await session.sharing?.provePassphrase()
  refuse(session, (await plan.check?.()) ?? [])
  await checkController(session, plan.record, observed, plan.needs)
  const answers = await plan.ask?.()

  const { resumedRecord, wasClaimed } = beforeRun
  // Only a new operation saves a snapshot. `since`, the start time, identifies a record, and differs if the plan has
  // started over. A host could forge a record to skip the snapshot, so an operation that only hosts have recorded
  // (`wasClaimed`) also counts as new while it has changed nothing.
  const isNew =
    resumedRecord?.since !== plan.record.since ||
    (wasClaimed && (await readOperationProgress(session.cluster, resumedRecord, observed)).kind === 'nothing')
  let record = { ...plan.record, args: { ...plan.record.args, ...answers } }
  // `editInventory` may call `saveRecord` before the call below does, but only the first call saves anything.
  let saving: Promise<void> | undefined
  const saveRecord = (more?: OperationRecord['args']): Promise<void> => {
    record = { ...record, args: { ...record.args, ...more } }
    return (saving ??= saveSnapshotAndRecord(session, plan, record, isNew ? options : { snapshot: false }))
  }
  const edited = await plan.editInventory?.(saveRecord)
  await saveRecord()

  const { cluster = session.cluster, open: manualEdit } = edited ?? {}
  const runAbout: RunAbout = {
    scope: singleChange,
    // An unfinished operation normally makes `runStages` refuse. These are exempt.
    operation: [...recordNames(record), ...recordNames(beforeRun.unfinished)],
    // While the user still has to edit the inventory by hand, the record stays after the last change.
    locatedRecord: { ...locatedRecordOf(session, record), ...(manualEdit && { stays: true as const }) },
    pauses: options.pause === false ? 'all' : options.continue === true ? 'next' : undefined,
  }
  const editedSession = { ...session, cluster }
  // Some operations pause after a stage, so that the user can update the clients. `isPassed` means that `--continue` or
  // `--no-pause` passes this pause, to which the plan may still object.
  const atPause = async (isPassed: boolean): Promise<boolean> =>
    isPassed && (await plan.mayPass?.(editedSession)) !== false
  emit({ type: 'operation-step', operation: name, step: 'run' })
  const outcome = await (plan.run?.(editedSession, runAbout) ??
    runRegisteredStages(editedSession, options, { ...runAbout, atPause }, observed))
  await session.keptLocks?.end()
  emit({ type: 'operation-step', operation: name, step: 'report' })
  await plan.report(editedSession, outcome, runAbout)
  if (manualEdit !== undefined)
    emit({
      type: 'warning',
      message: `${manualEdit.message}, so the operation stays open`,
      next: [manualEdit.next, finishCommand(record)],
    })
  else if (outcome.pausedAt === undefined) noteSuspended(session, record)
  return exitCode.done
}

async function runRegisteredStages(
  session: Session,
  options: ChangeOptions,
  about: RunAbout & Pick<RunStagesOptions, 'atPause'>,
  before: ObservedState,
): Promise<RunOutcome<ObservedState>> {
  const { operation } = about.locatedRecord
  const registered = await knownOperation(operation)
  if (registered === undefined) throw new Error(`no feature declares the operation ${operation.name}`)
  // Leave out the nodes that are no members yet, so that they cannot block the operation. Keep those whose address it
  // changes.
  const moved = movesRecorded(operation).map(({ node }) => node)
  return runStages(withoutNewNodes(session, before, moved), registered.stages, options, {
    ...registered.running,
    ...about,
  })
}

/** Saves the snapshot before the record, so that a run that is killed meanwhile leaves no unfinished operation. */
async function saveSnapshotAndRecord(
  session: Session,
  plan: OperationPlan,
  record: OperationRecord,
  flags: SnapshotFlags,
): Promise<void> {
  const report = (step: OperationStep): void => session.emit({ type: 'operation-step', operation: record.name, step })
  if (plan.snapshot !== undefined) {
    report('snapshot')
    if (flags.snapshot !== false) await snapshotBeforeChange(plan.snapshot, flags)
  }
  // Only an edit of the inventory needs the record this early. Otherwise it is written once the hosts are locked.
  if (plan.editInventory === undefined) return
  report('record')
  await session.state.record.write(record)
  report('inventory')
}

/** Looks for an unfinished operation. This command resumes, suspends or ends it, or else is refused. */
export async function findRecords(
  session: Session,
  { name, target, confirmClaim }: Pick<Operation, 'name' | 'target' | 'confirmClaim'>,
  observed: ObservedState,
): Promise<Omit<BeforeRun, 'observed'>> {
  const { cluster } = session
  // Ignore hosts that have left the inventory: they may still have the record of an operation that ended long ago.
  const record = await recordedOperation(session.state, hostsOf(cluster, observed))
  if (record === undefined) return { resumedRecord: undefined, suspended: undefined }
  const request = { command: name, ...target?.(record, observed) } as CommandRequest
  const admission = admit(request, record, statesIn(cluster, observed))
  if (admission.does === 'resume') {
    const resumedRecord = record.claimed
      ? await acceptHostRecord(session, record, await confirmClaim(record, observed), observed)
      : record
    refuse(session, await checkRecord(cluster, resumedRecord, observed))
    return { unfinished: record, resumedRecord, suspended: resumedRecord.suspended, wasClaimed: record.claimed }
  }
  if (admission.does === 'refuse') {
    // The record may come from a host that still runs a member of an earlier cluster. If so, report that instead.
    refuse(session, checkFormerMembers(observed, await session.state.openPki()))
    refuse(session, checkUnfinished(record, undefined, observed))
  }
  return {
    unfinished: record,
    resumedRecord: undefined,
    suspended: 'suspended' in admission ? admission.suspended : undefined,
  }
}

/**
 * Refuses to resume an operation if its record and the inventory have different members or addresses, as after an edit
 * of the inventory.
 */
export async function checkRecord(
  cluster: Cluster,
  operation: OperationRecord,
  observed: ObservedState,
): Promise<Problem[]> {
  const differences = await inventoryDifferences(cluster, operation, observed)
  if (differences.length === 0) return []
  const error = refusedError({
    code: 'cannot-resume',
    message: `${operation.name} cannot resume: its record and the inventory differ`,
    tried: `compare the record of ${operation.name} with ${cluster.file}`,
    answered: differences.join('\n'),
    next: nextCommands(operation, await readOperationProgress(cluster, operation, observed)),
  })
  return [{ error }]
}

function nextCommands(operation: OperationRecord, progress: ChangesSoFar): string[] {
  const abortCommand = abortLine(operation)
  const resumeAdvice = `change the inventory to match the record, then: ${finishCommand(operation)}`
  if (progress.kind === 'changed') return [`it cannot be cancelled, as ${progress.why}: ${resumeAdvice}`]
  if (progress.kind === 'unknown' || abortCommand === undefined) return [resumeAdvice]
  return [
    `if the inventory is right, cancel the operation, which has changed nothing yet: ${abortCommand}`,
    `if not, ${resumeAdvice}`,
  ]
}
