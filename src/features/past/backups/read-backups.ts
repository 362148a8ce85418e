import { DeployError, usageError, warningOf } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { listedOnce } from '#observe/disk/listed-once.ts'
import { readUnlessHanging } from '#observe/disk/unless-hanging.ts'
import type { Session } from '#session/session.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'
import type { BackupHost, BackupJson, UnreadHost } from './backup-model.ts'
import { beginsWithTime } from './backup-name.ts'
import { newestBackupsFirst } from './choose-backup.ts'
import { parseBackups } from './parse-backups.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>
type EmittingContext = Context & Pick<Session, 'emit'>

export interface BackupListing {
  /** The newest first. */
  backups: BackupJson[]
  /** These hosts may have further backups. */
  unread: UnreadHost[]
}

/** Reads the backups on all hosts. Warns about hosts that answer, but cannot list them. */
export async function readListing(session: EmittingContext): Promise<BackupListing> {
  const hosts = await readBackupHosts(session)
  for (const { error } of listingWarnings(hosts)) session.emit({ type: 'warning', ...warningOf(error) })
  return backupListing(hosts)
}

/** Like `readListing`, but silent about which hosts were not read. So a backup that it lacks may still exist. */
export async function readBackups(session: EmittingContext): Promise<BackupJson[]> {
  return (await readListing(session)).backups
}

/**
 * For an argument that may be a file or the name of a backup, and for which no file exists. Throws if it cannot be a
 * backup either: it has a slash, or backups are off and it does not begin with a time as their names do.
 */
export function refuseMissingFile({ backup }: Cluster, name: string): void {
  if (name.includes('/') || (backup === undefined && !beginsWithTime(name)))
    throw usageError(`there is no file ${name}`, 'check the path')
}

export async function findBackup(session: EmittingContext, name: string): Promise<BackupJson> {
  const { backups, unread } = await readListing(session)
  const backup = backups.find((each) => each.name === name.replace(/\.db$/, ''))
  if (backup !== undefined) return backup
  refuseUnknown(unread, `a backup ${name}`)
  const noFile = beginsWithTime(name) ? '' : `there is no file ${name}, and `
  throw usageError(`${noFile}no host has a backup ${name}`, `to see all backups: ${suggest`backup list`}`)
}

/** Throws if a host could not be read. Call this before reporting that no host has `what`. */
export function refuseUnknown(unread: readonly UnreadHost[], what: string): void {
  if (unread.length === 0) return
  throw new DeployError({
    code: 'backups-unknown',
    message: `it is unknown whether there is ${what}: ${unread.map(({ host }) => host).join(', ')} could not be read`,
    tried: 'list the backups on all hosts',
    answered: unread.map(({ host, notListed }) => `${host}: ${notListed}`).join('\n'),
    next: ['repair the access, then run the same command again', 'or use a copy that you keep elsewhere'],
  })
}

/** Lists the backups of each host. A host that cannot list them gets an entry with the reason, `notListed`. */
export async function readBackupHosts({ cluster, connections, signal }: Context): Promise<BackupHost[]> {
  const { directory } = requireBackupSettings(cluster)
  const options = { what: 'list the backups', signal, timeoutMs: 30_000 }
  const hosts = await Promise.all(
    [...connections].map(async ([host, connection]): Promise<BackupHost> => {
      if (connection.kind !== 'connected') return { host, notListed: connection.error.message, isUnreachable: true }
      const { data, wal = '' } = clusterOn(cluster, host).paths
      const script = { text: listScript, args: [directory, data, wal, cluster.service.name] }
      try {
        const { code, stdout, stderr } = await readUnlessHanging(hostOf(connections, host), directory, script, options)
        if (code === 0) return parseBackups(cluster, host, stdout, Date.now())
        return { host, notListed: cleanLine(stderr.trim().split('\n').at(-1) ?? '') }
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        return { host, notListed: error.message }
      }
    }),
  )
  // A user may give different backups the same name.
  const kept = listedOnce(
    new Map(hosts.flatMap((each) => ('backups' in each ? [[each.host, each.backups]] : []))),
    ({ clusterId, name, time, revision, sizeBytes }) => ({
      key: [clusterId, name, time, revision, sizeBytes].join(' '),
      writer: name.replace(/^.*?Z-/, ''),
    }),
  )
  return hosts.map((each) => ('backups' in each ? { ...each, backups: kept.get(each.host) ?? [] } : each))
}

export function backupListing(hosts: readonly BackupHost[]): BackupListing {
  return {
    backups: newestBackupsFirst(hosts.flatMap((host) => ('backups' in host ? host.backups : []))),
    unread: hosts.filter((host) => 'notListed' in host),
  }
}

/**
 * Warns of hosts that could not list their backups, and of ignored files. Each command reports unreachable hosts
 * itself.
 */
export function listingWarnings(hosts: readonly BackupHost[]): Problem[] {
  return hosts.flatMap((each) => {
    const next = `fix that on the host, then: ${suggest`backup list`}`
    if ('notListed' in each)
      return each.isUnreachable
        ? []
        : warningOn(each.host, { message: `its backups could not be listed: ${each.notListed}`, next })
    if (each.ignored === undefined) return []
    const shown = each.ignored.slice(0, 5).map((file) => JSON.stringify(cleanLine(file, 160)))
    return warningOn(each.host, {
      message: `the list of its backups leaves out ${countText(each.ignored.length, 'file')}: ${shown.join(', ')}`,
      next: [
        "a backup needs a valid .info file, and a name of letters, digits and ._- that is not a node's name",
        'rename such files, or move them out of backup.directory',
      ],
    })
  })
}

/** The path of a backup on its host. */
export function pathOf(cluster: Cluster, { clusterId, name }: Pick<BackupJson, 'clusterId' | 'name'>): string {
  return `${requireBackupSettings(cluster).directory}/${clusterId}/${name}.db`
}

/**
 * Returns the backup settings. Throws if backups are off: by the inventory, or because their default directory collides
 * with another path.
 */
export function requireBackupSettings({ backup, noBackup, file }: Cluster): NonNullable<Cluster['backup']> {
  if (backup !== undefined) return backup
  if (typeof noBackup === 'object')
    throw usageError(
      `the hosts save no backups: ${noBackup.collision}`,
      `set backup.directory, then run: ${suggest`up`}`,
    )
  throw usageError(`${file} turns backups off`, `remove backup: false, then run: ${suggest`up`}`)
}

const listScript = shellFile(import.meta.url, './list-backups.sh')
