import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { listingWarnings, newestFirst, readBackupHosts, type ListedHost } from '#features/past/api.ts'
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

export function keepProblems(backup: Backup, listed: ListedHost): Problem[] {
  const { keep, directory } = backup
  if (listed.disk === undefined)
    return [warningOn(listed.host, { message: `the free space for ${directory} could not be read` })]
  // Without `backup` in the inventory, the user expects no number of backups.
  if (backup.isDefault === true) return lowSpaceProblems(backup, listed)
  const { freeBytes, reserveBytes, databaseBytes, isShared, totalBytes = 0 } = listed.disk
  const fifthBytes = totalBytes / 5
  const count = keep.last + keep.daily + keep.weekly
  const availableBytes = freeBytes + usedBytes(listed)
  // As in `leave_fifth`, the backups may always take a hundredth of the file system.
  const besideFifth = Math.max(availableBytes - fifthBytes, totalBytes / 100)
  const roomBytes = Math.max(0, Math.min(availableBytes - reserveBytes, besideFifth))
  // Count one more backup, because a new one is saved before the oldest is deleted.
  if (roomBytes >= (count + 1) * databaseBytes && roomBytes > 0) return []
  const fitting = Math.min(count - 1, Math.floor(roomBytes / Math.max(1, databaseBytes)))
  const forEtcd = isShared ? ` beside the ${bytesText(reserveBytes)} that stay free for etcd` : ''
  const beside = fifthBytes > reserveBytes ? ' beside the fifth of its file system that stays free' : forEtcd
  return [
    warningOn(listed.host, {
      message: `backup.keep asks for up to ${countText(count, 'backup')} of ${bytesText(databaseBytes)}, but ${directory} has room for ${fitting}${beside}${journalText(listed)}`,
      next: moreRoom(),
    }),
  ]
}

/** For `status`: the next backup does not fit, or only if the host gives up backups that the inventory asks for. */
export function lowSpaceProblems({ directory, isDefault }: Backup, listed: ListedHost): Problem[] {
  if (listed.disk === undefined) return []
  const { freeBytes, reserveBytes, databaseBytes, isShared } = listed.disk
  const spareBytes = isDefault === true ? olderBytes(listed) : 0
  if (freeBytes + spareBytes >= reserveBytes + databaseBytes) return []
  const disk = isShared ? `the disk of etcd's data and the backups` : 'the disk of the backups'
  const needs = isShared ? 'etcd and the next backup need' : 'the next backup needs'
  const used = `the backups in ${directory} take ${bytesText(usedBytes(listed))}${journalText(listed)}`
  return [
    warningOn(listed.host, {
      message: `only ${bytesText(freeBytes)} are free on ${disk}, and ${needs} ${bytesText(reserveBytes + databaseBytes)}; ${used}`,
      next: [
        moreRoom(),
        ...(olderBytes(listed) > 0
          ? [`to give up the oldest backups now: ${suggest`backup now --on ${listed.host}`}`]
          : []),
      ],
    }),
  ]
}

function moreRoom(): string {
  return `free space, or make the disk larger; or lower backup.keep, or set backup.directory to another disk, then: ${suggest`up`}`
}

function journalText({ disk }: ListedHost): string {
  return disk?.journalBytes === undefined ? '' : `; the journal takes ${bytesText(disk.journalBytes)}`
}

/** The newest backup of each cluster ID always stays. */
function olderBytes({ backups }: ListedHost): number {
  const ofClusters = [...Map.groupBy(newestFirst(backups), ({ clusterId }) => clusterId).values()]
  return usedBytes({ backups: ofClusters.flatMap((own) => own.slice(1)) })
}

function usedBytes({ backups }: Pick<ListedHost, 'backups'>): number {
  return backups.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
