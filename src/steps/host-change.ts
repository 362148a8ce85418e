import type { EtcdChange } from '#desired/state.ts'
import type { HostCluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'

/** A change whose effects are all on its own host. */
export interface HostChange extends Omit<EtcdChange, 'host' | 'predict'> {
  /** Predicts what differs on the host after the change. */
  after(current: ReachedHost): Partial<ReachedHost>
}

export function hostChange(host: NodeName, { after, ...change }: HostChange): EtcdChange {
  return { host, ...change, predict: (before) => withHost(before, host, after) }
}

/** Plans at most one change for each reached host. */
export function changeEach(
  observed: ObservedState,
  changeOf: (hostState: ReachedHost, host: NodeName) => HostChange | undefined,
): EtcdChange[] {
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const change = changeOf(hostState, host)
    return change === undefined ? [] : [hostChange(host, change)]
  })
}

/** Predicts a host whose member was stopped. */
export function stopped({ unit }: ReachedHost): Pick<ReachedHost, 'process' | 'etcd' | 'unit'> {
  return { process: undefined, etcd: undefined, unit: { ...unit, active: 'inactive', sub: 'dead' } }
}

/** Predicts the files of a host after `paths` are removed. */
export function without({ files }: ReachedHost, paths: readonly string[]): ReachedHost['files'] {
  return new Map([...files].filter(([path]) => !paths.includes(path)))
}

/** The directories of a member's data that the probes read. */
export function memberFolders({ paths }: HostCluster): string[] {
  return ['', '/snap', '/wal'].map((below) => `${paths.data}/member${below}`)
}
