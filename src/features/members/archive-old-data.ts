import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdStep } from '#desired/state.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { lostWritesAdvice } from '#preflight/members/one-cluster.ts'
import type { Session } from '#session/session.ts'
import { hostChange, memberFolders, stopped, without } from '#steps/host-change.ts'
import { newMemberEntry, newMember, knowsMembers } from './add-steps.ts'

/**
 * A new member cannot start with the data of an earlier one, so this step renames such data on its host. It does so
 * only while etcd's member list is known and lacks the new member: afterwards, the data is the new member's own.
 */
export const archiveFormerData: EtcdStep = {
  name: 'old data',
  next: (desired, observed) => {
    const { cluster } = desired
    const node = newMember(desired)
    const hostState = node && reached(observed, node.name)
    if (
      node === undefined ||
      hostState === undefined ||
      !knowsMembers(observed) ||
      newMemberEntry(desired, observed) !== undefined
    )
      return []
    // Look for traces of an earlier member: data, a process, or the file `wasReady`, which its unit has written.
    const layout = layoutOf(cluster)
    const hostCluster = clusterOn(cluster, node)
    if (
      !hasMemberData(hostCluster, hostState) &&
      !hostState.files.has(layout.wasReady) &&
      hostState.process === undefined
    )
      return []
    const { data, wal = '' } = hostCluster.paths
    return [
      hostChange(node.name, {
        what: `stop the old member and rename its data in ${data}`,
        why: 'it is no longer in the cluster',
        script: { text: stopAndRename, args: [data, wal, cluster.service.name, layout.wasReady, layout.previousDir] },
        timeoutMs: 300_000,
        after: (before) => ({
          ...stopped(before),
          dataEntries: before.dataEntries.filter((entry) => entry !== 'member'),
          walEntries: [],
          files: without(before, [layout.wasReady, ...memberFolders(hostCluster)]),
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
    const hostState = reached(observed, name)
    return hostState === undefined ? [] : archivedDataOf(clusterOn(cluster, name), hostState)
  }
  const folders = foldersIn(after).filter((folder) => !foldersIn(before).includes(folder))
  if (folders.length > 0)
    emit({ type: 'note', message: `${name}: its old data was renamed to ${folders.join(' and ')}` })
  // The member was in a separate cluster. With --yes, the user has not seen the question that warns of this.
  if (reached(before, name)?.apart !== undefined)
    emit({
      type: 'warning',
      code: 'other-cluster',
      message: `if ${name} took writes as a separate cluster, they are missing now`,
      next: [lostWritesAdvice()],
    })
}
