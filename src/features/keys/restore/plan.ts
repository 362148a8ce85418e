import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import { timeText } from '#etcd/moment.ts'
import { eraOf, readPresent, reportTimeOf, sourceText, type Past } from '#features/past/api.ts'
import { keyText } from '../key-text.ts'
import { arranged } from '../kubernetes/arrange.ts'
import { keyAt } from '../kubernetes/layout.ts'
import { adviceOnName, findTarget, refuseMarked } from '../kubernetes/namespace.ts'
import type { KeySearch, Selection, Target } from '../selection.ts'
import { nothingLeftOut } from './left-out.ts'
import { Preview } from './preview.ts'
import { requestOf, type Request, type RestoreOptions } from './request.ts'
import { restoreSteps, undoSteps } from './steps.ts'
import { UndoFile, type Remarks } from './undo-file.ts'

export interface Plan {
  file: UndoFile
  /** Covers only the steps that are left. */
  preview: Preview
  remarks: Remarks
  isResumed: boolean
  /** The revision that is restored, if it came from etcd's history. */
  historyRevision?: number | undefined
}

/**
 * Compares the target with the present, and writes all values into a file. From then on, the restore needs no other
 * source.
 */
export async function newPlan(
  search: KeySearch,
  { command, typed, target }: Request,
  options: RestoreOptions,
): Promise<Plan> {
  const { session, member, prefix, range, root, namespace } = search
  const aim = target.kind === 'undo' ? ofThisCluster(target.file, member.clusterId) : await checkedPast(search, target)
  const revision = aim instanceof UndoFile ? undefined : aim.source.revision
  const [preview, remarks]: [Preview, Remarks] = [new Preview(search), { ...nothingLeftOut(), cautions: [] }]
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
  const file = await task(session.emit, { id: 'compare', what: 'compare with the present keys' }, async () => {
    const { spool: now } = await readPresent(member.kv, search)
    const steps =
      aim instanceof UndoFile ? undoSteps(aim, now, remarks) : restoreSteps({ old: aim.spool, now }, options, remarks)
    const ordered = arranged(steps, {
      search,
      now,
      revision,
      remarks,
      allowsUndecryptable: options.allowUndecryptable === true,
    })
    return UndoFile.write(session.state.snapshotFolder(), header, preview.counting(ordered), remarks)
  })
  const historyRevision = 'source' in aim && aim.source.kind === 'history' ? aim.source.revision : undefined
  return { file, preview, remarks, isResumed: false, historyRevision }
}

export async function resumedPlan(file: UndoFile, selection: Selection): Promise<Plan> {
  const [{ outcomes, remarks }, preview] = [await file.progress(), new Preview(selection)]
  for await (const step of file.steps()) if (!outcomes.has(step.index)) preview.add(step)
  return { file, preview, remarks, isResumed: true }
}

export function begunText({ header }: UndoFile): string {
  return timeText(Date.parse(header.time))
}

async function checkedPast(search: KeySearch, target: Target): Promise<Past> {
  const { session, member, namespace, args } = search
  const past = await findTarget(search, target)
  if (namespace !== undefined) await refuseMarked(search, namespace, past)
  if (target.kind === 'revision') await reportTimeOf(session, eraOf(await member.timeline(), target), target.revision)
  if (past.spool.index.keys.size > 0) return past
  const what = namespace === undefined ? 'the prefix, in which * is no wildcard' : 'the namespace, --etcd-prefix'
  const advice = namespace && (await adviceOnName(search, namespace))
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

/** The revisions in the file would mean other writes in another cluster. */
function ofThisCluster(file: UndoFile, clusterId: string): UndoFile {
  if (file.header.clusterId === clusterId) return file
  throw refusedError({
    message: `${file.path} belongs to another cluster, or this one was restored since then`,
    answered: `the file has the cluster ID ${file.header.clusterId}, and the cluster has ${clusterId}`,
    next: `use the inventory of the cluster ${file.header.cluster}, or choose a moment: ${suggest`keys log`}`,
  })
}
