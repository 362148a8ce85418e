import { managedHeader } from '#deployed/service/unit.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'
import { jobLayoutOf } from './layout.ts'

/**
 * Returns the files at the paths of the job that this cluster has not written, such as a user's own etcd-backup.timer,
 * or the link of a masked unit.
 */
export function foreignFiles(cluster: Cluster, { files }: ReachedHost): string[] {
  const { service, timer, testService, testTimer, settings } = jobLayoutOf(cluster)
  return [service, timer, testService, testTimer, settings].filter((path) => {
    const file = files.get(path)
    if (file?.type === 'link') return true
    return file?.text !== undefined && file.size > 0 && !file.text.includes(managedHeader(cluster))
  })
}
