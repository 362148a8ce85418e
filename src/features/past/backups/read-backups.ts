import { DeployError, usageError, warningOf } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { runScript } from '#engine/run-script.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { Session } from '#session/session.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'
import type { BackupHost, BackupJson, UnreadHost } from './backup-model.ts'
import { beginsWithTime } from './backup-name.ts'
import { newestFirst } from './choose-backup.ts'
import { parseBackups } from './parse-backups.ts'

type Context = Pick<Session, 'cluster' | 'connections' | 'signal'>
type Warning = Context & Pick<Session, 'emit'>

export interface Listing {
  /** The newest first. */
  backups: BackupJson[]
  /** These hosts may have further backups. */
  unread: UnreadHost[]
}

/** Reads the backups on all hosts. Warns about hosts that answer, but cannot list them. */
export async function readListing(session: Warning): Promise<Listing> {
  const hosts = await readBackupHosts(session)
  for (const { error } of listingWarnings(hosts)) session.emit({ type: 'warning', ...warningOf(error) })
  return listingOf(hosts)
}

/**
 * Lists the backups without the hosts that could not be read. Do not use it to conclude that a backup does not exist.
 */
export async function readBackups(session: Warning): Promise<BackupJson[]> {
  return (await readListing(session)).backups
}

/** An argument that is no file may be the name of a backup, but only if the cluster has backups. */
export function refuseMissingFile({ backup }: Cluster, name: string): void {
  if (name.includes('/') || (backup === undefined && !beginsWithTime(name)))
    throw usageError(`there is no file ${name}`, 'check the path')
}

export async function findBackup(session: Warning, name: string): Promise<BackupJson> {
  const { backups, unread } = await readListing(session)
  const found = backups.find((each) => each.name === name.replace(/\.db$/, ''))
  if (found !== undefined) return found
  refuseUnknown(unread, `a backup ${name}`)
  const noFile = beginsWithTime(name) ? '' : `there is no file ${name}, and `
  throw usageError(`${noFile}no host has a backup ${name}`, `to see all backups: ${suggest`backup list`}`)
}

/** Call this before an error says that no host has `what`. */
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

/** Returns an entry for every host, also for one that cannot be reached. */
export function readBackupHosts({ cluster, connections, signal }: Context): Promise<BackupHost[]> {
  const { directory } = neededBackup(cluster)
  const options = { what: 'list the backups', signal, timeoutMs: 30_000 }
  return Promise.all(
    [...connections].map(async ([host, connection]): Promise<BackupHost> => {
      if (connection.kind !== 'connected') return { host, notListed: connection.error.message, isUnreachable: true }
      const { data, wal = '' } = clusterOn(cluster, host).paths
      const script = { text: list, args: [directory, data, wal, cluster.service.name] }
      try {
        const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options)
        if (code === 0) return parseBackups(cluster, host, stdout, Date.now())
        return { host, notListed: cleanLine(stderr.trim().split('\n').at(-1) ?? '') }
      } catch (error) {
        if (signal.aborted || !(error instanceof DeployError)) throw error
        return { host, notListed: error.message }
      }
    }),
  )
}

export function listingOf(hosts: readonly BackupHost[]): Listing {
  return {
    backups: newestFirst(hosts.flatMap((host) => ('backups' in host ? host.backups : []))),
    unread: hosts.filter((host) => 'notListed' in host),
  }
}

/** Each command reports unreachable hosts itself. */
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
  return `${neededBackup(cluster).directory}/${clusterId}/${name}.db`
}

export function neededBackup({ backup, noBackup, file }: Cluster): NonNullable<Cluster['backup']> {
  if (backup !== undefined) return backup
  if (typeof noBackup === 'object')
    throw usageError(
      `the hosts save no backups: ${noBackup.collision}`,
      `set backup.directory, then run: ${suggest`up`}`,
    )
  throw usageError(`${file} turns backups off`, `remove backup: false, then run: ${suggest`up`}`)
}

const list = shellFile(import.meta.url, './list-backups.sh')
