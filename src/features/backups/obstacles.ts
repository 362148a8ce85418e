import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { foreignFiles } from './job/foreign-units.ts'

export interface BackupObstacle {
  code: 'backup-not-set-up'
  host: string | undefined
  message: string
  next: string[]
}

/** Returns the reasons why `up` does not even try to install the timers, although the inventory has not turned them off. */
export function backupObstacles(cluster: Cluster, observed: ObservedState): BackupObstacle[] {
  const { backup, noBackup } = cluster
  const code = 'backup-not-set-up'
  const orOff = 'or, to do without these backups, set backup: false in the inventory'
  if (typeof noBackup === 'object') {
    const next = [`set backup.directory in the inventory, then run: ${suggest`up`}`, orOff]
    return [{ code, host: undefined, message: `the hosts save no backups: ${noBackup.collision}`, next }]
  }
  if (backup === undefined) return []
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    // `adopt` has not converted this member yet.
    const paths = hostState.found === undefined ? foreignFiles(cluster, hostState) : []
    if (paths.length === 0) return []
    const message = `etcd-deploy cannot install its backups, because it does not manage these files: ${paths.join(', ')}`
    return { code, host, message, next: [`rename or remove the files, then run: ${suggest`up`}`, orOff] }
  })
}
