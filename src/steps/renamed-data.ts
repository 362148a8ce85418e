import type { HostCluster } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'
import { memberFolders, without } from './host-change.ts'

/** Predicts a host after rename-data.sh, so that a command can check that state before it creates it. */
export function withRenamedData(cluster: HostCluster, hostState: ReachedHost): Partial<ReachedHost> {
  return {
    logIds: undefined,
    etcd: undefined,
    apart: undefined,
    files: without(hostState, memberFolders(cluster)),
    dataEntries: renamed(hostState.dataEntries),
    walEntries: renamed(hostState.walEntries),
  }
}

function renamed(entries: readonly string[]): string[] {
  const date = new Date().toISOString().replaceAll(/:|\.\d+/g, '')
  return entries.map((entry) => (entry === 'member' ? `member.${date}` : entry))
}
