import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError, specificCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { asWarnings } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { servedRevision, snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { Cluster } from '#inventory/model.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { isLeader } from '#observe/members.ts'
import { sidesOf } from '#observe/sides.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { authProblems } from '#preflight/etcd-auth.ts'
import { notConfirmed } from '#session/confirm.ts'
import { backUpOnHosts, namingUseBackup, snapshotName, type SnapshotFlags } from '#session/operation/snapshot-before.ts'
import type { Session } from '#session/session.ts'
import { takeSnapshot } from '#snapshots/take.ts'
import type { Copy } from '../on-hosts/keep-copy.ts'
import { staysOnHosts } from '../on-hosts/stays-on-hosts.ts'
import { keyChanges, LiveSum } from '../restore/live-sum.ts'
import { namesOf } from '../restore/members.ts'
import type { Situation } from '../restore/situation.ts'
import { databasesOn } from '../users/read.ts'
import { lossText, type Loss } from './loss.ts'
import type { Source } from './source.ts'
import { reportUndo, undoOnHostsText } from './undo.ts'

/**
 * Prints what the restore will lose, and asks. A snapshot of the present data shows the keys that change, and can undo
 * the restore. Returns the copy that takes its place if clients write until the members stop, or if the restore of a
 * backup must not wait for a large download.
 */
export async function confirmReplacing(
  now: Situation,
  source: Source,
  options: SnapshotFlags,
  leftOut: readonly string[],
): Promise<Copy | undefined> {
  const { session, observed, gone } = now
  const { cluster, ask, emit } = session
  const revision = highestRevision(observed)
  const saves = options.snapshot !== false && revision > 0
  // An interrupted run may have stopped the members.
  const resumed = options.snapshot !== false && !saves ? now.earlier?.copy : undefined
  if (options.snapshot !== false && !saves && resumed === undefined && now.survivors.length > 0) warnOfNoSnapshot(now)
  // Data that was deleted under a running member cannot be renamed, so only a snapshot keeps it.
  const deleted = checkDeletedData(cluster, observed)
  const members = saves && deleted.length === 0 ? newestFirst(observed) : []
  const copy = await finalCopy(session, members)
  const later = skipsDownload(cluster, source, members[0]) ? copy : undefined
  // A new backup could push out the one that the data comes from, or take its place in a repeated `--latest`.
  const before = { of: session, ...(source.kind !== 'file' && { hasNoBackups: true as const }) }
  const backsUp = saves && options.useBackup === true && later === undefined
  const watched = { ...session, emit: namingUseBackup(emit) }
  const saved = saves && later === undefined && !backsUp ? await savePresent(watched) : undefined
  try {
    if (saved === undefined) refuse(session, deleted)
    else
      for (const { error } of asWarnings(deleted))
        emit({ type: 'warning', code: specificCode(error), host: error.host, message: error.message })
    const loss = lossText({
      restored: {
        kind: source.kind === 'file' ? 'file' : 'backup',
        time: source.time,
        revision: source.snapshot.revision,
        keys: source.snapshot.totalKeys,
      },
      present: { revision: revision === 0 ? undefined : revision },
      now: new Date(),
      ...(saved !== undefined && (await compare(saved, source, leftOut))),
    })
    const compares = `to see which keys change: ${suggest`backup fetch ${source.from}`}, then restore that file instead`
    emit({ type: 'warning', message: loss, ...(later && { next: [compares] }) })
    warnOfV2Keys(session, observed)
    const sides = sidesOf(observed)
    const v2 = v2Sentence(v2KeysOf(observed))
    const question = [
      `The restore ends the cluster ${cluster.name} and forms a new one on ${namesOf(cluster.nodes).join(', ')} with the data of ${source.from}.`,
      'The writes described above are lost.',
      ...sides
        .slice(1)
        .map(({ hosts }) => `So are the writes that only ${hosts.join(', ')} took as a separate cluster.`),
      'The old data is renamed, not deleted.',
      ...(gone.length === 0 ? [] : ['Lost hosts leave the inventory.']),
      ...(v2 === undefined ? [] : [`Also, ${v2}.`]),
    ].join(' ')
    if (!(await ask.typed(question, cluster.name, '--yes'))) throw notConfirmed()
  } catch (error) {
    if (saved !== undefined) rmSync(saved)
    throw error
  }
  if (saved !== undefined && copy !== undefined) {
    emit({ type: 'note', message: `the data until now is saved in ${saved}` })
    // Names differ only by their time, and the later data needs the later one.
    return { ...copy, to: newPath(session), snapshot: saved }
  }
  if (saved !== undefined) reportUndo(session, saved, { isComplete: false })
  if (backsUp) emit({ type: 'note', message: undoOnHostsText(await backUpOnHosts(before, observed)) })
  return later ?? resumed
}

function warnOfNoSnapshot({ session: { cluster, emit }, observed }: Situation): void {
  const { message = 'no member answers', next = [] } = authProblems(cluster, observed)[0]?.error ?? {}
  emit({ type: 'warning', code: 'no-snapshot', message: `no snapshot of the present data is saved: ${message}`, next })
}

interface Member {
  host: string
  dbSizeBytes: number
}

/** The members that answer. The leader counts as the newest, because it is stopped last. */
function newestFirst(observed: ObservedState): Member[] {
  return reachedHosts(observed)
    .flatMap(([host, on]) => (on.etcd?.status === undefined ? [] : [{ host, leads: isLeader(on), ...on.etcd.status }]))
    .toSorted((a, b) => Number(b.leads) - Number(a.leads) || Number(b.revision - a.revision))
}

function skipsDownload(cluster: Cluster, { kind, snapshot }: Source, newest: Member | undefined): boolean {
  if (kind !== 'backup' || newest === undefined) return false
  return 'onHost' in snapshot || staysOnHosts(cluster, { sizeBytes: newest.dbSizeBytes })
}

/** The renamed databases will have the present data, with the writes until the end of the cluster. */
async function finalCopy(session: Session, members: readonly Member[]): Promise<Copy | undefined> {
  const hosts = members.map(({ host }) => host)
  // A host that fails here must not keep the cluster from being restored.
  const [of, ...others] = (await unlessFailing(session, databasesOn(session, hosts))) ?? []
  return of && { of, others, to: newPath(session) }
}

function newPath({ cluster, state }: Session): string {
  return join(state.snapshotFolder(), snapshotName(cluster))
}

/** A cluster that must be restored may be too damaged for a snapshot. */
async function savePresent(session: Session): Promise<string | undefined> {
  const { emit, signal } = session
  try {
    return (await takeSnapshot(session, newPath(session))).file
  } catch (error) {
    if (!(error instanceof DeployError) || signal.aborted) throw error
    emit({ type: 'warning', message: `no snapshot of the present data was saved: ${error.message}` })
    return undefined
  }
}

async function compare(saved: string, source: Source, leftOut: readonly string[]): Promise<Partial<Loss>> {
  if ('onHost' in source.snapshot) return {}
  const [present, restored] = [new LiveSum(), new LiveSum()]
  try {
    const status = await snapshotStatus(saved, { onRevision: present.add })
    await snapshotStatus(source.snapshot.file, { skipHashCheck: true, onRevision: restored.add })
    restored.remove(leftOut)
    return {
      present: { revision: servedRevision(status), keys: status.totalKeys },
      changes: keyChanges(present, restored),
    }
  } catch (error) {
    // The text then says that the keys were not compared.
    if (error instanceof DeployError) return {}
    throw error
  }
}
