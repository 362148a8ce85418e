import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { listingWarnings, newestBackupsFirst, readBackupHosts, type ListedHost } from '#features/past/api.ts'
import type { Backup } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { countText, bytesText } from '#ui/units.ts'

/** For `plan` and `check`: compares the backups that `keep` asks for with the disk of each host. */
export async function checkBackupSpace(
  session: Pick<Session, 'cluster' | 'connections' | 'signal'>,
): Promise<Problem[]> {
  const { backup } = session.cluster
  if (backup === undefined) return []
  const hosts = await readBackupHosts(session)
  return [...listingWarnings(hosts), ...hosts.flatMap((host) => ('disk' in host ? keepProblems(backup, host) : []))]
}

/** Warns if a host's disk has no room for all backups that `backup.keep` asks for. */
export function keepProblems(backup: Backup, listed: ListedHost): Problem[] {
  const { keep, directory } = backup
  if (listed.disk === undefined)
    return [warningOn(listed.host, { message: `the free space for ${directory} could not be read` })]
  // Without `backup` in the inventory, the user expects no number of backups.
  if (backup.isDefault === true) return lowSpaceProblems(backup, listed)
  const { freeBytes, reserveBytes, databaseBytes, isShared, totalBytes = 0 } = listed.disk
  // The job leaves `reserveBytes` free, and also a fifth of the file system.
  const fifthBytes = totalBytes / 5
  const count = keep.last + keep.daily + keep.weekly
  const availableBytes = freeBytes + usedBytes(listed)
  // That fifth never limits the backups to less than a hundredth of the file system, as in the job's `leave_fifth`.
  const besideFifth = Math.max(availableBytes - fifthBytes, totalBytes / 100)
  const usableBytes = Math.max(0, Math.min(availableBytes - reserveBytes, besideFifth))
  // Count one more backup, because a new one is saved before the oldest is deleted.
  if (usableBytes >= (count + 1) * databaseBytes && usableBytes > 0) return []
  const fitting = Math.min(count - 1, Math.floor(usableBytes / Math.max(1, databaseBytes)))
  const forEtcd = isShared ? ` beside the ${bytesText(reserveBytes)} that stay free for etcd` : ''
  const beside = fifthBytes > reserveBytes ? ' beside the fifth of its file system that stays free' : forEtcd
  return [
    warningOn(listed.host, {
      message: `backup.keep asks for up to ${countText(count, 'backup')} of ${bytesText(databaseBytes)}, but ${directory} has room for ${fitting}${beside}${journalText(listed)}`,
      next: freeSpaceAdvice(),
    }),
  ]
}

/** For `status`: the next backup does not fit, or only if the host gives up backups that the inventory asks for. */
export function lowSpaceProblems({ directory, isDefault }: Backup, listed: ListedHost): Problem[] {
  if (listed.disk === undefined) return []
  const { freeBytes, reserveBytes, databaseBytes, isShared } = listed.disk
  // The job may delete older default backups to make room, as the inventory has not asked for them.
  const spareBytes = isDefault === true ? olderBytes(listed) : 0
  if (freeBytes + spareBytes >= reserveBytes + databaseBytes) return []
  const disk = isShared ? `the disk of etcd's data and the backups` : 'the disk of the backups'
  const needs = isShared ? 'etcd and the next backup need' : 'the next backup needs'
  const used = `the backups in ${directory} take ${bytesText(usedBytes(listed))}${journalText(listed)}`
  return [
    warningOn(listed.host, {
      message: `only ${bytesText(freeBytes)} are free on ${disk}, and ${needs} ${bytesText(reserveBytes + databaseBytes)}; ${used}`,
      next: [
        freeSpaceAdvice(),
        ...(olderBytes(listed) > 0
          ? [`to give up the oldest backups now: ${suggest`backup now --on ${listed.host}`}`]
          : []),
      ],
    }),
  ]
}

function freeSpaceAdvice(): string {
  return `free space, or make the disk larger; or lower backup.keep, or set backup.directory to another disk, then: ${suggest`up`}`
}

function journalText({ disk }: ListedHost): string {
  return disk?.journalBytes === undefined ? '' : `; the journal takes ${bytesText(disk.journalBytes)}`
}

/** The size of the backups that could be deleted: all but the newest of each cluster ID. */
function olderBytes({ backups }: ListedHost): number {
  const byCluster = [...Map.groupBy(newestBackupsFirst(backups), ({ clusterId }) => clusterId).values()]
  return usedBytes({ backups: byCluster.flatMap((group) => group.slice(1)) })
}

function usedBytes({ backups }: Pick<ListedHost, 'backups'>): number {
  return backups.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
