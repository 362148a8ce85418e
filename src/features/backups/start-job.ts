import { shellFile } from '#base/shell-file.ts'
import type { Script } from '#host/host.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile } from '#observe/data/stored-database.ts'
import { jobLayoutOf } from './job/layout.ts'

/** The script that runs the backup job of a host, and waits until it has ended or made no progress for `waitS`. */
export function startJob(cluster: Cluster, host: NodeName, waitS: number, restoreDescription = ''): Script {
  const args = [
    `${cluster.service.name}-backup.service`,
    cluster.backup?.directory.slice(1) ?? '',
    databaseFile(clusterOn(cluster, host)),
    restoreDescription,
    jobLayoutOf(cluster).cache,
    String(waitS),
  ]
  return { text, args }
}

const text = shellFile(import.meta.url, './start-job.sh')
