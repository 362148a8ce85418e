import { refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { timeText } from '#etcd/moment.ts'
import { unreachableNames } from '#session/connect.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import type { Archive } from './archive.ts'
import type { BackupJson } from './backups/backup-model.ts'
import { backupRemarks, newestGood } from './backups/choose-backup.ts'

export interface BackupChoice {
  /** Without a name, the newest backup that is not suspected of damaged data is chosen. */
  name?: string | undefined
  clusterId?: string | undefined
  /** The cluster that exists now. Its backups are preferred, unless `clusterId` is set. */
  presentId?: string | undefined
}

/** Chooses a backup, and prints everything that speaks against it. */
export function chooseBackup(
  session: Session,
  { name, clusterId, presentId }: BackupChoice,
  { backups, copies }: Pick<Archive, 'backups' | 'copies'>,
): BackupJson {
  const { connections, emit } = session
  const absent = copies === undefined ? unreachableNames(connections) : []
  if (absent.length > 0)
    emit({ type: 'warning', message: `${absent.join(', ')} may have a newer backup, but cannot be reached` })
  const presentIdIfBackedUp = backups.find((each) => each.clusterId === presentId)?.clusterId
  const backup = name === undefined ? newestGoodBackup(backups, clusterId ?? presentIdIfBackedUp) : named(backups, name)
  const which = name === undefined ? 'the newest backup' : 'the backup'
  emit({
    type: 'note',
    message: `${which} is ${nameWithTime(backup)}, ${copies === undefined ? 'on' : 'in'} ${backup.host}: ${contentsOf(backup)}`,
  })
  // The ID '0' stands for a copy without an .info file, whose cluster is unknown.
  if (presentId !== undefined && backup.clusterId !== presentId && backup.clusterId !== '0')
    emit({
      type: 'warning',
      message: `${backup.name} is a backup of the cluster ${backup.clusterId}, not of the present one`,
    })
  refuse(session, backupRemarks(backup, backups))
  return backup
}

/**
 * The newest good backup of a cluster. Without `clusterId`, throws if there are backups of several clusters, because
 * the newest may be of an empty one. `journals` has a further text for each cluster ID in that error.
 */
export function newestGoodBackup(
  backups: readonly BackupJson[],
  clusterId: string | undefined,
  journals?: ReadonlyMap<string, string>,
): BackupJson {
  const clusters = Map.groupBy(backups, (backup) => backup.clusterId)
  if (clusters.size === 0)
    throw refusedError({
      message: 'no host has a backup',
      next: [
        `restore a file: ${suggest`snapshot restore FILE`}`,
        `if the cluster runs, save one: ${suggest`backup now`}`,
      ],
    })
  const clusterBackups =
    clusterId === undefined && clusters.size === 1 ? backups : clusters.get(clusterId?.toLowerCase() ?? '')
  if (clusterBackups === undefined)
    throw usageError(
      clusterId === undefined
        ? `there are backups of ${clusters.size} clusters`
        : `there is no backup of a cluster with the ID ${clusterId}`,
      [...clusters].flatMap(([id, [first]]) => {
        const newest = newestGood(backups, id) ?? first
        return newest === undefined
          ? []
          : `add --cluster-id ${id} for ${nameWithTime(newest)}: ${contentsOf(newest)}${journals?.get(id) ?? ''}`
      }),
    )
  const newest = newestGood(clusterBackups)
  if (newest !== undefined) return newest
  throw refusedError({
    message: 'all backups of this cluster are suspect, so you must choose one',
    answered: clusterBackups.map((each) => `${each.name}: ${contentsOf(each)}; ${each.suspect}`).join('\n'),
    next: `write its name instead of --latest, for example ${clusterBackups[0]?.name}`,
  })
}

function named(backups: readonly BackupJson[], name: string): BackupJson {
  const backup = backups.find((each) => each.name === name.replace(/\.db$/, ''))
  if (backup !== undefined) return backup
  throw usageError(
    `there is no file ${name}, and no host has a backup with this name`,
    `to see all backups: ${suggest`backup list`}`,
  )
}

function nameWithTime({ name, time }: BackupJson): string {
  return `${name} (${timeText(Date.parse(time))})`
}

function contentsOf({ revision, keys }: BackupJson): string {
  if (!revision && keys === null) return 'without an .info file'
  return `revision ${revision || 'unknown'}, ${keys === null ? 'unknown keys' : countText(keys, 'key')}`
}
