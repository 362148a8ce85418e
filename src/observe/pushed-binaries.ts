import { layoutOf } from '#deployed/layout.ts'
import { reportedVersion } from '#etcd/releases/reported-version.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from './state.ts'

/** The version of the binaries that etcd-deploy has installed on the host. */
export function pushedVersion(cluster: Cluster, hostState: ReachedHost): string | undefined {
  return reportedVersion(/^# etcd (\S+)$/m.exec(hostState.files.get(layoutOf(cluster).binarySums)?.text ?? '')?.[1])
}

/** The SHA-256 of a binary as it is now. The probe computes it if the recorded one may be outdated. */
export function binarySum(cluster: Cluster, hostState: ReachedHost, path: string): string | undefined {
  return hostState.files.get(path)?.sha256 ?? currentRecord(cluster, hostState, path)
}

/** Whether a binary is the one that was pushed, even if it has a different modification time now. */
export function isAsPushed(cluster: Cluster, hostState: ReachedHost, path: string): boolean {
  const [sha256] = recordOf(cluster, hostState, path)
  return sha256 !== undefined && sha256 === binarySum(cluster, hostState, path)
}

/** The recorded SHA-256 of a binary, if its size and time have not changed since. */
export function currentRecord(cluster: Cluster, hostState: ReachedHost, path: string): string | undefined {
  const { size, modifiedS } = hostState.files.get(path) ?? {}
  const [sha256, ...known] = recordOf(cluster, hostState, path)
  return known[0] === String(size) && known[1] === String(modifiedS) ? sha256 : undefined
}

/** The words of the line that was recorded when the binary was installed: SHA-256, size, modification time and path. */
function recordOf(cluster: Cluster, hostState: ReachedHost, path: string): string[] {
  const lines = (hostState.files.get(layoutOf(cluster).binarySums)?.text ?? '')
    .split('\n')
    .map((line) => line.split(' '))
  return lines.find((words) => words.length === 4 && words[3] === path) ?? []
}
