import { plainWord } from '#base/plain-word.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ReachedHost } from '../state.ts'
import { heldData } from './held-data.ts'
import { pathsInUse } from './ownership.ts'

/** Refuses to change a host on which a process of our own member runs that its unit does not control. */
export function checkOwnProcess(cluster: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  if (hostState.unkillablePid !== undefined) return refusalOn(name, diskWaitFacts(cluster, name, hostState))
  const stray = hostState.others.find(
    (other) => other.isManaged !== true && heldData(clusterOn(cluster, name), other).length > 0,
  )
  return stray === undefined ? [] : checkOutsideUnit(cluster, name, hostState, stray.pid)
}

/**
 * For a process that uses the member's data. If our unit is set up for that data, somebody has started our member by
 * hand. Otherwise, and during a conversion or its reversal, the process belongs to another tool.
 */
export function checkOutsideUnit(cluster: Cluster, name: NodeName, hostState: ReachedHost, process: string): Problem[] {
  const { paths, service } = clusterOn(cluster, name)
  const { adopting, adopted } = layoutOf(cluster)
  const isChangingTools = [adopting, returningMark(cluster)].some((path) => hostState.files.has(path))
  if (pathsInUse(cluster, hostState)?.data !== paths.data || isChangingTools) return []
  const pid = plainWord(process)
  const folders = [paths.data, paths.wal ?? []].flat().map((path) => `${path}/member`)
  // A process that has ended has no arguments. If it has run as root, our unit could not use the files that it has created.
  const end = `kill ${pid}; while grep -qs . /proc/${pid}/cmdline; do sleep 1; done; chown -R ${service.user}:${service.group} ${folders.join(' ')}`
  return refusalOn(name, {
    code: 'outside-unit',
    message: `the member runs outside ${service.name}.service, as process ${pid}, so systemd does not restart it after a crash`,
    tried: 'look for processes that use our data directory',
    next: [
      `end that process, and disable whatever would start it again: ${suggest`exec --sudo --on ${name} -- sh -c ${end}`}`,
      `then start the member in its unit: ${suggest`up --on ${name}`}`,
      ...(hostState.files.has(adopted)
        ? [`or, if its previous tool has started it again: ${suggest`adopt --convert --on ${name}`}`]
        : []),
    ],
  })
}

/** This file exists while `adopt --revert` hands the member back to its previous tool. */
export function returningMark(cluster: Cluster): string {
  return `${layoutOf(cluster).adoptedDir}/returning`
}

/** Describes a member with a thread that hangs on its disk. */
export function diskWaitFacts(cluster: Cluster, name: NodeName, { unkillablePid }: ReachedHost) {
  const { data, wal } = clusterOn(cluster, name).paths
  const directories = [data, wal ?? []].flat()
  const thaw = directories.map((path) => `fsfreeze -u "$(findmnt -no TARGET -T ${path} | tail -n 1)"`).join('; ')
  const effect = unkillablePid === undefined ? '' : `, so its process ${unkillablePid} cannot be killed`
  return {
    code: 'disk-hangs',
    message: `etcd waits for its disk (${directories.join(' or ')})${effect}`,
    tried: 'read the state of its threads',
    next: [
      `if a snapshot tool has left the file system frozen: ${suggest`exec --sudo --on ${name} -- sh -c ${thaw}`}`,
      `otherwise repair the disk or its connection, or reboot the host; for the kernel's errors: ${suggest`exec --sudo --on ${name} -- dmesg`}`,
    ],
  }
}
