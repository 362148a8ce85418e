import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdStep } from '#desired/state.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { lostWritesAdvice } from '#preflight/members/sides.ts'
import type { Session } from '#session/session.ts'
import { hostChange, memberFolders, stopped, without } from '#steps/host-change.ts'
import { entryOf, newMember, knowsMembers } from './add-steps.ts'

/**
 * Renames the data of an earlier member on the new member's host, which could not start with it. Once etcd has the new
 * member, the data is its own and stays.
 */
export const archiveFormerData: EtcdStep = {
  name: 'old data',
  next: (desired, observed) => {
    const { cluster } = desired
    const node = newMember(desired)
    const on = node && reached(observed, node.name)
    if (node === undefined || on === undefined || !knowsMembers(observed) || entryOf(desired, observed) !== undefined)
      return []
    const at = layoutOf(cluster)
    const own = clusterOn(cluster, node)
    if (!hasMemberData(own, on) && !on.files.has(at.wasReady) && on.process === undefined) return []
    const { data, wal = '' } = own.paths
    return [
      hostChange(node.name, {
        what: `stop the old member and rename its data in ${data}`,
        why: 'it is no longer in the cluster',
        script: { text: stopAndRename, args: [data, wal, cluster.service.name, at.wasReady, at.previousDir] },
        timeoutMs: 300_000,
        after: (now) => ({
          ...stopped(now),
          dataEntries: now.dataEntries.filter((entry) => entry !== 'member'),
          walEntries: [],
          files: without(now, [at.wasReady, ...memberFolders(own)]),
        }),
      }),
    ]
  },
}

const stopAndRename = shellFile(import.meta.url, './stop-and-rename.sh')

/** Names the directories that the run between these observations has renamed. */
export function reportOldData(
  { cluster, emit }: Pick<Session, 'cluster' | 'emit'>,
  name: string,
  before: ObservedState,
  after: ObservedState,
): void {
  const foldersIn = (observed: ObservedState): string[] => {
    const on = reached(observed, name)
    return on === undefined ? [] : archivedDataOf(clusterOn(cluster, name), on)
  }
  const folders = foldersIn(after).filter((folder) => !foldersIn(before).includes(folder))
  if (folders.length > 0)
    emit({ type: 'note', message: `${name}: its old data was renamed to ${folders.join(' and ')}` })
  // With --yes, no question has said so.
  if (reached(before, name)?.apart !== undefined)
    emit({
      type: 'warning',
      code: 'other-cluster',
      message: `if ${name} took writes as a separate cluster, they are missing now`,
      next: [lostWritesAdvice()],
    })
}
