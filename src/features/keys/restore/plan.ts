import { DeployError, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import { spanText, timeText, type Moment } from '#etcd/moment.ts'
import { eraOf, findPast, readPresent, reportTimeOf, sourceText, type Past } from '#features/past/api.ts'
import { keyText } from '../key-text.ts'
import { arranged } from '../kubernetes/arrange.ts'
import { rewindMarks } from '../kubernetes/before-marks.ts'
import { keyAt } from '../kubernetes/layout.ts'
import { hiddenMarks } from '../kubernetes/marks.ts'
import { adviceOnName, findTarget } from '../kubernetes/namespace.ts'
import { keepOnlyDeleted, keysAtRisk } from '../kubernetes/scope.ts'
import { prefixAdvice } from '../mistyped-prefix.ts'
import type { KeySearch, Selection, Target } from '../selection.ts'
import { nothingLeftOut } from './left-out.ts'
import { Preview } from './preview.ts'
import { awaitQuiet, type Sleep } from './quiet.ts'
import { isWhole, requestOf, type Request, type RestoreOptions } from './request.ts'
import { restoreSteps, undoSteps } from './steps.ts'
import { UndoFile, type Remarks, type Standing } from './undo-file.ts'

export interface Plan {
  file: UndoFile
  /** Covers only the steps that are left. */
  preview: Preview
  remarks: Remarks
  isResumed: boolean
  standing: Standing
  /** A client was still deleting the selected keys at the end of the wait. */
  isStillDeleting: boolean
  /** The revision that is restored, if it came from etcd's history. */
  historyRevision?: number | undefined
}

/**
 * Compares the target with the present, and writes all values into a file. From then on, the restore needs no other
 * source.
 */
export async function newPlan(
  search: KeySearch,
  request: Request,
  options: RestoreOptions,
  sleep: Sleep,
): Promise<Plan> {
  const { command, typed, target, until } = request
  const { session, member, prefix, range, root, namespace } = search
  const aim = target.kind === 'undo' ? ofThisCluster(target.file, member.clusterId) : await checkedPast(search, target)
  const revision = aim instanceof UndoFile ? undefined : aim.source.revision
  const [preview, remarks]: [Preview, Remarks] = [new Preview(request), { ...nothingLeftOut(), cautions: [] }]
  if (target.kind !== 'undo' && !(aim instanceof UndoFile)) {
    if (until === undefined) remarks.cautions.push(...(await rewindMarks(search, aim)))
    else {
      const later = await laterState(search, target, aim, until)
      remarks.cautions.push(...(await keepOnlyDeleted(search, aim.spool, later.spool)))
    }
  }
  const header = {
    cluster: session.cluster.name,
    clusterId: member.clusterId,
    time: new Date().toISOString(),
    // Record the exact revision, because the typed command selects another one if the namespace is deleted again.
    command:
      target.kind === 'deletion' ? (await requestOf('', { ...options, revision: String(revision) })).command : command,
    typed,
    origin: aim instanceof UndoFile ? `the state before the restore of ${begunText(aim)}` : sourceText(aim.source),
    prefix: keyText(prefix),
    exact: range.end === undefined,
    namespace,
    etcdPrefix: keyText(keyAt(root, '')),
  }
  const read = () =>
    task(session.emit, { id: 'compare', what: 'compare with the present keys' }, async (_, onKey) => {
      const present = await readPresent(member.kv, { ...search, onKey })
      return {
        ...present,
        risk: await keysAtRisk(root, aim instanceof UndoFile ? undefined : aim.spool, present.spool),
      }
    })
  let present = await read()
  let isStillDeleting = false
  if (present.risk.mayContinue) {
    isStillDeleting = !(await awaitQuiet({ kv: member.kv, emit: session.emit, sleep }, present.revision, present.risk))
    present = await read()
  }
  const { standing } = present.risk
  if (!(aim instanceof UndoFile))
    remarks.cautions.push(...hiddenMarks(root, aim.spool, aim.source.revision, present.spool))
  const file = await task(session.emit, { id: 'plan', what: 'plan the writes' }, async () => {
    const { spool: now } = present
    const steps =
      aim instanceof UndoFile
        ? undoSteps(aim, now, remarks)
        : restoreSteps({ old: aim.spool, now, root, isPartial: until !== undefined }, options, remarks)
    const ordered = arranged(steps, {
      search,
      now,
      isWhole: target.kind !== 'undo' && isWhole(request),
      isUndo: target.kind === 'undo',
      remarks,
      allowsUndecryptable: options.allowUndecryptable === true,
    })
    return UndoFile.write(session.state.snapshotFolder(), header, preview.counting(ordered), remarks, standing)
  })
  const historyRevision = 'source' in aim && aim.source.kind === 'history' ? aim.source.revision : undefined
  return { file, preview, remarks, isResumed: false, standing, isStillDeleting, historyRevision }
}

export async function resumedPlan(file: UndoFile, selection: Selection): Promise<Plan> {
  const [{ outcomes, remarks }, preview] = [await file.progress(), new Preview(selection)]
  for await (const step of file.steps()) if (!outcomes.has(step.index)) preview.add(step)
  return { file, preview, remarks, isResumed: true, standing: await file.standing(), isStillDeleting: false }
}

export function begunText({ header }: UndoFile): string {
  return timeText(Date.parse(header.time))
}

async function checkedPast(search: KeySearch, target: Target): Promise<Past> {
  const { session, member, namespace, args } = search
  const past = await findTarget(search, target)
  if ((past.earlyMs ?? 0) > usualEarlyMs && past.gap === undefined)
    session.emit({
      type: 'warning',
      code: 'time-inexact',
      message: `this state may be up to ${spanText(past.earlyMs ?? 0)} earlier than the given time, and lacks the keys that were created in between`,
      next: [`to find the exact revision: ${suggest`keys log ${args}`}`],
    })
  if (target.kind === 'revision') await reportTimeOf(session, eraOf(await member.timeline(), target), target.revision)
  if (past.spool.index.keys.size > 0) return past
  const what = namespace === undefined ? 'the prefix, in which * is no wildcard' : 'the namespace, --etcd-prefix'
  // A gap of the journal is a likelier cause than a mistyped prefix.
  const advice = await (namespace === undefined
    ? past.gap === undefined && prefixAdvice(search)
    : adviceOnName(search, namespace))
  const facts = {
    code: 'key-not-found',
    message: `no such key existed at ${sourceText(past.source)}`,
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

/** Twice the usual interval of the backup journal. */
const usualEarlyMs = 120_000

/** Reads the keys at `--until`. A snapshot that the user has named may be the only source of that revision. */
async function laterState(search: KeySearch, target: Target, past: Past, until: Moment): Promise<Past> {
  const isInFile = target.kind === 'from' && target.revision !== undefined && until.kind === 'revision'
  const early = usageError(`--until must be later than revision ${past.source.revision}, which is restored`)
  if (until.kind === 'revision' && until.revision <= past.source.revision) throw early
  const later = await findPast(search, isInFile ? { ...target, revision: until.revision } : until)
  if (later.source.revision <= past.source.revision) throw early
  return later
}

/** The revisions in the file would mean other writes in another cluster. */
function ofThisCluster(file: UndoFile, clusterId: string): UndoFile {
  if (file.header.clusterId === clusterId) return file
  throw refusedError({
    message: `${file.path} belongs to another cluster, or this one was restored since then`,
    answered: `the file has the cluster ID ${file.header.clusterId}, and the cluster has ${clusterId}`,
    next: `use the inventory of the cluster ${file.header.cluster}, or choose a moment: ${suggest`keys log`}`,
  })
}
