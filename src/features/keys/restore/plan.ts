import { refusedError } from '../../../base/errors.ts'
import { suggest } from '../../../base/suggest.ts'
import { task } from '../../../engine/task.ts'
import { timeText } from '../../../etcd/moment.ts'
import { keyText } from '../key-text.ts'
import { findPast, readPresent, sourceText, type Search } from '../../past/api.ts'
import { Preview } from './preview.ts'
import type { Request, RestoreOptions } from './request.ts'
import { nothingLeftOut, restoreSteps, undoSteps, type LeftOut } from './steps.ts'
import { UndoFile } from './undo-file.ts'

export interface Plan {
  file: UndoFile
  /** Covers only the steps that are left. */
  preview: Preview
  leftOut: LeftOut
  isResumed: boolean
  /** The revision that is restored, if it came from etcd's history. */
  historyRevision?: number | undefined
}

/** Compares the target with the present, and writes all values into a file. From then on, the restore needs no other source. */
export async function newPlan(
  search: Search,
  { command, typed, target, prefix }: Request,
  options: RestoreOptions,
): Promise<Plan> {
  const { session, member, range } = search
  const aim = target.kind === 'undo' ? ofThisCluster(target.file, member.clusterId) : await findPast(search, target)
  if ('source' in aim && aim.spool.index.keys.size === 0)
    session.emit({
      type: 'warning',
      message: `no such key existed at ${sourceText(aim.source)}`,
      next: [
        'check the prefix, in which * is no wildcard, and the moment, which must be before the deletion',
        `to find the revision before it: ${suggest`keys log ${search.args}`}`,
      ],
    })
  const [preview, leftOut] = [new Preview(), nothingLeftOut()]
  const header = {
    cluster: session.cluster.name,
    clusterId: member.clusterId,
    time: new Date().toISOString(),
    command,
    typed,
    origin: aim instanceof UndoFile ? `the state before the restore of ${begunText(aim)}` : sourceText(aim.source),
    prefix: keyText(prefix),
    exact: range.end === undefined,
  }
  const file = await task(session.emit, { id: 'compare', what: 'compare with the present keys' }, async () => {
    const { spool: now } = await readPresent(member.kv, search)
    const steps =
      aim instanceof UndoFile ? undoSteps(aim, now, leftOut) : restoreSteps({ old: aim.spool, now }, options, leftOut)
    return UndoFile.write(session.state.snapshotFolder(), header, preview.counting(steps), leftOut)
  })
  const historyRevision = 'source' in aim && aim.source.kind === 'history' ? aim.source.revision : undefined
  return { file, preview, leftOut, isResumed: false, historyRevision }
}

export async function resumedPlan(file: UndoFile): Promise<Plan> {
  const [{ outcomes, leftOut }, preview] = [await file.progress(), new Preview()]
  for await (const step of file.steps()) if (!outcomes.has(step.index)) preview.add(step)
  return { file, preview, leftOut, isResumed: true }
}

export function begunText({ header }: UndoFile): string {
  return timeText(Date.parse(header.time))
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
