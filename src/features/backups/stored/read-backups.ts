import { hostOf } from '../../../engine/observe.ts'
import { warningOn, type Problem } from '../../../engine/problem.ts'
import { DeployError, usageError, warningOf } from '../../../base/errors.ts'
import { runScript } from '../../../engine/run-script.ts'
import type { Cluster } from '../../../inventory/model.ts'
import { clusterOn } from '../../../inventory/paths/cluster-on.ts'
import { shellFile } from '../../../base/shell-file.ts'
import type { Session } from '../../../session/session.ts'
import type { BackupHost, BackupJson } from '../info/backup-model.ts'
import { newestFirst } from './choose-backup.ts'
import { parseBackups } from '../info/parse-backups.ts'

export type { BackupJson } from '../info/backup-model.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>

/** Reads the backups on all hosts that can be reached, the newest first. Warns about hosts whose backups cannot be listed. */
export async function readBackups(session: Context & Pick<Session, 'emit'>): Promise<BackupJson[]> {
  const hosts = await readBackupHosts(session)
  for (const { error } of listingWarnings(hosts)) session.emit({ type: 'warning', ...warningOf(error) })
  return backupsOn(hosts)
}

export function readBackupHosts({ cluster, connections, signal }: Context): Promise<BackupHost[]> {
  const { directory } = neededBackup(cluster)
  const names = [...connections].flatMap(([name, { kind }]) => (kind === 'connected' ? [name] : []))
  const options = { what: 'list the backups', signal, timeoutMs: 30_000 }
  return Promise.all(
    names.map(async (host) => {
      const { data, wal = '' } = clusterOn(cluster, host).paths
      const script = { text: list, args: [directory, data, wal, cluster.service.name] }
      try {
        const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options)
        if (code === 0) return parseBackups(cluster, host, stdout, Date.now())
        return { host, notListed: stderr.trim().split('\n').at(-1) ?? '' }
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        return { host, notListed: error.message }
      }
    }),
  )
}

/** The newest first. */
export function backupsOn(hosts: readonly BackupHost[]): BackupJson[] {
  return newestFirst(hosts.flatMap((host) => ('backups' in host ? host.backups : [])))
}

export function listingWarnings(hosts: readonly BackupHost[]): Problem[] {
  return hosts.flatMap((each) =>
    'notListed' in each
      ? warningOn(each.host, {
          message: `its backups could not be listed: ${each.notListed}`,
          next: 'fix that on the host, then: etcd-deploy backup list',
        })
      : [],
  )
}

/** The path of a backup on its host. */
export function pathOf(cluster: Cluster, { clusterId, name }: Pick<BackupJson, 'clusterId' | 'name'>): string {
  return `${neededBackup(cluster).directory}/${clusterId}/${name}.db`
}

export function neededBackup({ backup, file }: Cluster): NonNullable<Cluster['backup']> {
  if (backup !== undefined) return backup
  throw usageError(`${file} sets no backup`, "add one, then run etcd-deploy up: backup: { every: '6h' }")
}

const list = shellFile(import.meta.url, '../info/list-backups.sh')
