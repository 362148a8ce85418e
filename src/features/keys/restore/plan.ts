import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import type { KeyMap } from '#etcd/kv/key-map.ts'
import { NumberMap } from '#etcd/kv/number-map.ts'
import { spanText, timeText, type Moment } from '#etcd/moment.ts'
import { generationOf, findPast, readPresentKeys, reportTimeOf, pastSourceText, type Past } from '#features/past/api.ts'
import { keyText } from '../key-text.ts'
import { arranged } from '../kubernetes/arrange.ts'
import { rewindMarks } from '../kubernetes/before-marks.ts'
import { keyAt } from '../kubernetes/layout.ts'
import { hiddenMarks } from '../kubernetes/marks.ts'
import { adviceOnName, findTarget } from '../kubernetes/namespace.ts'
import { keepOnlyDeleted, keysAtRisk } from '../kubernetes/scope.ts'
import { prefixAdvice } from '../mistyped-prefix.ts'
import type { KeySearch, Selection, RestoreTarget } from '../selection.ts'
import { nothingLeftOut } from './left-out.ts'
import { Preview } from './preview.ts'
import { awaitQuiet, type Sleep } from './quiet.ts'
import { coversOwners, readKeyRestoreRequest, type KeyRestoreRequest, type KeyRestoreOptions } from './request.ts'
import { restoreSteps, undoSteps, type KeyWrite } from './steps.ts'
import { UndoFile, type Remarks } from './undo-file.ts'

/** The writes of a `keys restore`, and what to tell the user about them. */
export interface KeyRestorePlan {
  /** Has each write (a step) with the old and the new value, so that the restore can be resumed or undone. */
  file: UndoFile
  /** Covers only the steps that are not yet written. */
  preview: Preview
  /** What is left out, and the cautions for the user. */
  remarks: Remarks
  isResumed: boolean
  /** The keys that need no write, and must still exist at the end. */
  standing: KeyMap
  /** For the index of each step that puts a key, the ID of that key in `standing.ids`. */
  puts: NumberMap
  /** A client was still deleting the selected keys at the end of the wait. */
  isStillDeleting: boolean
  /** The revision that is restored, if it came from etcd's history. */
  historyRevision?: number | undefined
}

/**
 * Plans a `keys restore`: compares the keys of the wanted moment (`request.target`) with the present ones, and saves
 * the old and new values in the undo file. From then on, the restore needs no other source. A `spool` is a temporary
 * local file with keys and values.
 */
export async function newKeyRestorePlan(
  search: KeySearch,
  request: KeyRestoreRequest,
  options: KeyRestoreOptions,
  sleep: Sleep,
): Promise<KeyRestorePlan> {
  const { command, typed, target, until } = request
  const { session, member, prefix, range, root, namespace } = search
  // Either the undo file of an earlier restore, or the keys of a past moment.
  const restoreSource =
    target.kind === 'undo' ? ofThisCluster(target.file, member.clusterId) : await checkedPast(search, target)
  const revision = restoreSource instanceof UndoFile ? undefined : restoreSource.source.revision
  const preview: Preview = new Preview(request)
  const remarks: Remarks = { ...nothingLeftOut(), cautions: [] }
  // Kubernetes would delete a restored object again if it is marked for deletion, so take its state before the mark.
  // With `--until`, restore instead only the keys that were deleted between the two moments.
  if (target.kind !== 'undo' && !(restoreSource instanceof UndoFile)) {
    if (until === undefined) remarks.cautions.push(...(await rewindMarks(search, restoreSource)))
    else {
      const later = await laterState(search, target, restoreSource, until)
      remarks.cautions.push(...(await keepOnlyDeleted(search, restoreSource.spool, later.spool)))
    }
  }
  const header = {
    cluster: session.cluster.name,
    clusterId: member.clusterId,
    time: new Date().toISOString(),
    // The command that resumes this restore. For the last deletion of a namespace, it names the exact revision, because
    // the command as typed would select another one if the namespace is deleted again.
    command:
      target.kind === 'deletion'
        ? (await readKeyRestoreRequest('', { ...options, revision: String(revision) })).command
        : command,
    typed,
    origin:
      restoreSource instanceof UndoFile
        ? `the state before the restore of ${begunText(restoreSource)}`
        : pastSourceText(restoreSource.source),
    prefix: keyText(prefix),
    exact: range.end === undefined,
    namespace,
    etcdPrefix: keyText(keyAt(root, '')),
  }
  const readPresent = () =>
    task(session.emit, { id: 'compare', what: 'compare with the present keys' }, async (_, onKey) => {
      const present = await readPresentKeys(member.kv, { ...search, onKey })
      return {
        ...present,
        risk: await keysAtRisk(
          root,
          restoreSource instanceof UndoFile ? undefined : restoreSource.spool,
          present.spool,
        ),
      }
    })
  let present = await readPresent()
  let isStillDeleting = false
  // A client may still be deleting these keys. Wait for it to end, and compare again.
  if (present.risk.mayContinue) {
    isStillDeleting = !(await awaitQuiet({ kv: member.kv, emit: session.emit, sleep }, present.revision, present.risk))
    present = await readPresent()
  }
  const { standing } = present.risk
  if (!(restoreSource instanceof UndoFile))
    remarks.cautions.push(...hiddenMarks(root, restoreSource.spool, restoreSource.source.revision, present.spool))
  const puts = new NumberMap()
  async function* noting(steps: AsyncIterable<KeyWrite>): AsyncGenerator<KeyWrite> {
    for await (const step of steps) {
      if (step.after !== undefined) puts.set(preview.count, standing.ids.add(step.key))
      preview.add(step)
      yield step
    }
  }
  const file = await task(session.emit, { id: 'plan', what: 'plan the writes' }, async () => {
    const { spool: presentSpool } = present
    const steps =
      restoreSource instanceof UndoFile
        ? undoSteps(restoreSource, presentSpool, remarks)
        : restoreSteps(
            { old: restoreSource.spool, now: presentSpool, root, isPartial: until !== undefined },
            options,
            remarks,
          )
    // Leave out the writes that would harm Kubernetes, and put the others in a safe order.
    const ordered = arranged(steps, {
      search,
      now: presentSpool,
      // With a whole namespace or deletion, the owners of the objects are among the writes too.
      isWhole: target.kind !== 'undo' && coversOwners(request),
      isUndo: target.kind === 'undo',
      remarks,
      allowsUndecryptable: options.allowUndecryptable === true,
    })
    return UndoFile.write(session.state.snapshotFolder(), header, noting(ordered), remarks, standing)
  })
  const historyRevision =
    'source' in restoreSource && restoreSource.source.kind === 'history' ? restoreSource.source.revision : undefined
  return { file, preview, remarks, isResumed: false, standing, puts, isStillDeleting, historyRevision }
}

export async function resumedKeyRestorePlan(file: UndoFile, selection: Selection): Promise<KeyRestorePlan> {
  const { outcomes, remarks } = await file.progress()
  const preview = new Preview(selection)
  const standing = await file.standing()
  const puts = new NumberMap()
  for await (const step of file.steps()) {
    if (step.after !== undefined) puts.set(step.index, standing.ids.add(step.key))
    if (!outcomes.has(step.index)) preview.add(step)
  }
  return { file, preview, remarks, isResumed: true, standing, puts, isStillDeleting: false }
}

export function begunText({ header }: UndoFile): string {
  return timeText(Date.parse(header.time))
}

/**
 * Reads the past keys, and warns or fails if their time is inexact or if there are none. `past.gap` describes a gap in
 * the journal, the hosts' record of the changes between backups.
 */
async function checkedPast(search: KeySearch, target: RestoreTarget): Promise<Past> {
  const { session, member, namespace, args } = search
  const past = await findTarget(search, target)
  if ((past.earlyMs ?? 0) > usualEarlyMs && past.gap === undefined)
    session.emit({
      type: 'warning',
      code: 'time-inexact',
      message: `this state may be up to ${spanText(past.earlyMs ?? 0)} earlier than the given time, and lacks the keys that were created in between`,
      next: [`to find the exact revision: ${suggest`keys log ${args}`}`],
    })
  if (target.kind === 'revision')
    await reportTimeOf(session, generationOf(await member.timeline(), target), target.revision)
  if (past.spool.size > 0) return past
  const what = namespace === undefined ? 'the prefix, in which * is no wildcard' : 'the namespace, --etcd-prefix'
  // A gap of the journal is a likelier cause than a mistyped prefix.
  const advice = await (namespace === undefined
    ? past.gap === undefined && prefixAdvice(search)
    : adviceOnName(search, namespace))
  const facts = {
    code: 'key-not-found',
    message: `no such key existed at ${pastSourceText(past.source)}`,
    next: [
      ...(advice ? [advice] : []),
      past.gap === undefined
        ? `check ${what}, and the moment, which must be before the deletion`
        : `keys that were created during ${past.gap} are only in later backups: ${suggest`backup list`}`,
      `to find the revision before the deletion: ${suggest`keys log ${args}`}`,
    ],
  }
  // A prefix may really have been empty. A namespace has at least its own key, and a gap may hide keys.
  if (namespace !== undefined || past.gap !== undefined) throw new DeployError(facts)
  session.emit({ type: 'warning', ...facts })
  return past
}

/** A past state may be this much earlier than the given time without a warning: twice the journal's usual interval. */
const usualEarlyMs = 120_000

/** Reads the keys at `--until`. A snapshot that the user has named may be the only source of that revision. */
async function laterState(search: KeySearch, target: RestoreTarget, past: Past, until: Moment): Promise<Past> {
  const isInFile = target.kind === 'from' && target.revision !== undefined && until.kind === 'revision'
  const tooEarlyError = usageError(`--until must be later than revision ${past.source.revision}, which is restored`)
  if (until.kind === 'revision' && until.revision <= past.source.revision) throw tooEarlyError
  const later = await findPast(search, isInFile ? { ...target, revision: until.revision } : until)
  if (later.source.revision <= past.source.revision) throw tooEarlyError
  return later
}

/** Refuses the undo file of another cluster, because its revisions would refer to other writes here. */
function ofThisCluster(file: UndoFile, clusterId: string): UndoFile {
  if (file.header.clusterId === clusterId) return file
  throw refusedError({
    message: `${file.path} belongs to another cluster, or this one was restored since then`,
    answered: `the file has the cluster ID ${file.header.clusterId}, and the cluster has ${clusterId}`,
    next: `use the inventory of the cluster ${file.header.cluster}, or choose a moment: ${suggest`keys log`}`,
  })
}
