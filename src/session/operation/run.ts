import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import type { OperationStep } from '#engine/events.ts'
import type { Intent } from '#engine/intent.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { Outcome } from '#engine/run-context.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import type { ObservedState } from '#observe/state.ts'
import { admit, type Request } from '#preflight/admit.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import { checkEndedMembers } from '#preflight/members/ended.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import { recordedOperation, checkUnfinished, abortLine, recordNames, statesIn } from '#preflight/unfinished.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'
import { runStages, type Running } from '../stages/run-stages.ts'
import { ownChange } from '../stages/scope.ts'
import { withoutNewNodes } from '../without-new-nodes.ts'
import { abortOperation, type AbortOptions, type Cancellation } from './abort.ts'
import { checkController, type Needs } from './check-controller.ts'
import { ownRecord, type ConfirmClaim } from './claims.ts'
import { intentOf, noteSuspended, type PauseOptions } from './record.ts'
import { movesRecorded } from './recorded-places.ts'
import type { Progress } from './recorded.ts'
import { knownOperation, differencesOf, progressOf } from './registry.ts'
import { refuseWrongFlags, snapshotBeforeChange, type BeforeChange, type SnapshotFlags } from './snapshot-before.ts'

export interface OperationOptions extends ChangeOptions, PauseOptions, AbortOptions, SnapshotFlags {}

type OperationName = Exclude<Request['command'], 'start' | 'restart' | 'up'>

/** A command with stages that can resume after an interruption. `runOperation` calls these functions in order. */
export interface Operation {
  /** As in `operations` of its feature. */
  name: OperationName
  /** What `admit` must know of the command besides its name, such as the member that it means. */
  target?(
    unfinished: OperationRecord,
    observed: ObservedState,
  ): { node?: NodeName; namesOtherHost?: boolean; takesBack?: boolean }
  /** Runs if only hosts have the record of this operation, also before `--abort`. */
  confirmClaim: ConfirmClaim
  /** For `--abort`, which can cancel the operation before it has changed a member. */
  cancellation?: Cancellation
  /** Reads the hosts, for `decide`. */
  observe(): Promise<ObservedState>
  /** Plans the run. Returns undefined if there is nothing to do, after it has printed the reason. */
  decide(found: BeforeRun): Promise<Plan | undefined>
}

/** The state before this run. */
export interface BeforeRun {
  observed: ObservedState
  /** The unfinished operation that this run may resume, suspend or end. */
  unfinished?: OperationRecord
  /** The record of the run that this one resumes. */
  own: OperationRecord | undefined
  /** Only hosts had `own`, so this user has not answered its questions yet. */
  wasClaimed?: true | undefined
  /** The operation that is suspended until this one has ended. */
  suspended: OperationRecord | undefined
}

/** The parts of a run, in their order. */
export interface Plan {
  /** The record, with all facts that the operation replaces, such as old addresses. */
  record: OperationRecord
  check?(): Promise<Problem[]>
  /** `checkController` checks these before the first question. */
  needs?: Needs
  /** Asks the user. Returns the answers that belong in the record. */
  ask?(): Promise<OperationRecord['args'] | void>
  /** Work that needs the user's consent, and whose result belongs in the record. It must be possible to undo it. */
  prepare?(): Promise<OperationRecord['args'] | void>
  /** The members of which a new operation saves a snapshot first, unless `--no-snapshot` is set. */
  snapshot?: BeforeChange | undefined
  /** Edits the inventory. Must call `keep` first, which saves the snapshot and the record. */
  editInventory?(keep: (more?: OperationRecord['args']) => Promise<void>): Promise<EditedInventory>
  /** Changes the hosts, with the edited inventory in the session. By default, runs the stages from the registry. */
  run?(session: Session, about: RunAbout): Promise<Outcome<ObservedState>>
  /** Runs before `--continue` or `--no-pause` passes a pause. Returns false if the operation must stay paused. */
  mayPass?(session: Session): Promise<boolean>
  report(session: Session, outcome: Outcome<ObservedState>, about: RunAbout): Promise<void>
}

export interface EditedInventory {
  cluster: Cluster
  /** Set if code computes the value, so that the user must edit it. The operation stays open until then. */
  open?: { message: string; next: string }
}

export type RunAbout = { intent: Intent } & Pick<Running, 'pauses' | 'scope' | 'operation'>

/**
 * Runs or resumes an operation. The record is written before the inventory, and the inventory before any host is
 * changed. So after an interruption, the record always exists, with the command that finishes the operation and the
 * values that the edit has replaced.
 */
export function runOperation(session: Session, options: OperationOptions, operation: Operation): Promise<ExitCode> {
  const run = (): Promise<ExitCode> => runParts(session, options, operation)
  return session.keptLocks?.during(run) ?? run()
}

async function runParts(session: Session, options: OperationOptions, operation: Operation): Promise<ExitCode> {
  const { name, cancellation } = operation
  const { emit } = session
  if (options.abort === true && cancellation !== undefined) return abortOperation(session, operation, cancellation)
  refuseWrongFlags(options)
  await session.sharing?.beforeApplying('all')
  const observed = await operation.observe()
  if (!isRestore({ name })) refuseWithoutLogin(session.cluster, observed)
  const found = { observed, ...(await findRecords(session, operation, observed)) }
  const plan = await operation.decide(found)
  if (plan === undefined) return exitCode.done
  await session.sharing?.provePassphrase()
  refuse(session, (await plan.check?.()) ?? [])
  await checkController(session, plan.record, observed, plan.needs)
  const answers = await plan.ask?.()
  const prepared = await plan.prepare?.()

  // A resumed operation has its snapshot already. But a host could forge a record to skip the snapshot, so such an
  // operation counts as new as long as it has changed nothing.
  const { own, wasClaimed } = found
  // A plan may also begin again, with a new record.
  const isNew =
    own?.since !== plan.record.since ||
    (wasClaimed && (await progressOf(session.cluster, own, observed)).kind === 'nothing')
  let record = { ...plan.record, args: { ...plan.record.args, ...answers, ...prepared } }
  let kept: Promise<void> | undefined
  const keep = (more?: OperationRecord['args']): Promise<void> => {
    record = { ...record, args: { ...record.args, ...more } }
    return (kept ??= keepFirst(session, plan, record, isNew ? options : { snapshot: false }))
  }
  const edited = await plan.editInventory?.(keep)
  await keep()

  const { cluster = session.cluster, open } = edited ?? {}
  const about: RunAbout = {
    scope: ownChange,
    operation: [...recordNames(record), ...recordNames(found.unfinished)],
    intent: { ...intentOf(session, record), ...(open && { stays: true as const }) },
    pauses: options.pause === false ? 'all' : options.continue === true ? 'next' : undefined,
  }
  const now = { ...session, cluster }
  const atPause = async (isPassed: boolean): Promise<boolean> => isPassed && (await plan.mayPass?.(now)) !== false
  emit({ type: 'operation-step', operation: name, step: 'run' })
  const outcome = await (plan.run?.(now, about) ?? runRecorded(now, options, { ...about, atPause }, observed))
  await session.keptLocks?.end()
  emit({ type: 'operation-step', operation: name, step: 'report' })
  await plan.report(now, outcome, about)
  if (open !== undefined)
    emit({
      type: 'warning',
      message: `${open.message}, so the operation stays open`,
      next: [open.next, finishCommand(record)],
    })
  else if (outcome.pausedAt === undefined) noteSuspended(session, record)
  return exitCode.done
}

async function runRecorded(
  session: Session,
  options: ChangeOptions,
  about: RunAbout & Pick<Running, 'atPause'>,
  before: ObservedState,
): Promise<Outcome<ObservedState>> {
  const { operation } = about.intent
  const known = await knownOperation(operation)
  if (known === undefined) throw new Error(`no feature declares the operation ${operation.name}`)
  const moved = movesRecorded(operation).map(({ node }) => node)
  return runStages(withoutNewNodes(session, before, moved), known.stages, options, { ...known.running, ...about })
}

/** Saves the snapshot before the record, so that a run that is killed meanwhile leaves no unfinished operation. */
async function keepFirst(session: Session, plan: Plan, record: OperationRecord, flags: SnapshotFlags): Promise<void> {
  const report = (step: OperationStep): void => session.emit({ type: 'operation-step', operation: record.name, step })
  if (plan.snapshot !== undefined) {
    report('snapshot')
    if (flags.snapshot !== false) await snapshotBeforeChange(plan.snapshot, flags)
  }
  // Without an edit, the engine writes the record when it has the locks.
  if (plan.editInventory === undefined) return
  report('record')
  await session.state.record.write(record)
  report('inventory')
}

async function findRecords(
  session: Session,
  { name, target, confirmClaim }: Operation,
  observed: ObservedState,
): Promise<Omit<BeforeRun, 'observed'>> {
  const { cluster } = session
  // A host that has left the inventory may still have the record of an operation that has long ended.
  const record = await recordedOperation(session.state, hostsOf(cluster, observed))
  if (record === undefined) return { own: undefined, suspended: undefined }
  const request = { command: name, ...target?.(record, observed) } as Request
  const admission = admit(request, record, statesIn(cluster, observed))
  if (admission.does === 'resume') {
    const own = record.claimed
      ? await ownRecord(session, record, await confirmClaim(record, observed), observed)
      : record
    refuse(session, await checkRecord(cluster, own, observed))
    return { unfinished: record, own, suspended: own.suspended, wasClaimed: record.claimed }
  }
  if (admission.does === 'refuse') {
    // The record may be from a host that has missed the end of its cluster.
    refuse(session, checkEndedMembers(observed, await session.state.openPki()))
    refuse(session, checkUnfinished(record, undefined, observed))
  }
  return { unfinished: record, own: undefined, suspended: 'suspended' in admission ? admission.suspended : undefined }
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
  const differences = await differencesOf(cluster, operation, observed)
  if (differences.length === 0) return []
  const error = refusedError({
    code: 'cannot-resume',
    message: `${operation.name} cannot resume: its record and the inventory differ`,
    tried: `compare the record of ${operation.name} with ${cluster.file}`,
    answered: differences.join('\n'),
    next: nextCommands(operation, await progressOf(cluster, operation, observed)),
  })
  return [{ error }]
}

function nextCommands(operation: OperationRecord, progress: Progress): string[] {
  const [back, forward] = [
    abortLine(operation),
    `change the inventory to match the record, then: ${finishCommand(operation)}`,
  ]
  if (progress.kind === 'changed') return [`it cannot be cancelled, as ${progress.why}: ${forward}`]
  if (progress.kind === 'unknown' || back === undefined) return [forward]
  return [
    `if the inventory is right, cancel the operation, which has changed nothing yet: ${back}`,
    `if not, ${forward}`,
  ]
}
