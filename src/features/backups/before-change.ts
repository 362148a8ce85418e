import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { readBackups, type BackupJson } from '#features/past/api.ts'
import { patienceS } from '#observe/disk/unless-hanging.ts'
import { isHealthy, isLeader } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { BeforeChange } from '#session/operation/snapshot-before.ts'
import type { Session } from '#session/session.ts'
import { saveInTurn } from '#snapshots/in-turn.ts'
import { jobLayoutOf } from './job/layout.ts'
import { saveOn } from './now.ts'

/**
 * Makes sure that a host which stays in the cluster has a good backup of the current data. Saves a new backup if there
 * were writes since the last one. Returns undefined if no host has the job for the default backups. Otherwise returns
 * the backup's name. In `before`, `without` is a member whose data may be damaged, and `leaving` a node that the
 * command removes.
 */
export async function backUpBeforeChange(before: BeforeChange, observed: ObservedState): Promise<string | undefined> {
  const { of: session, without, leaving } = before
  const { settings } = jobLayoutOf(session.cluster)
  const hasJob = reachedHosts(observed).some(([, hostState]) => hostState.files.has(settings))
  if (!hasJob && session.cluster.backup?.isDefault === true) return undefined
  const healthy = reachedHosts(observed).filter(([name, hostState]) => name !== without && isHealthy(hostState))
  const statuses = healthy.flatMap(([, hostState]) => hostState.etcd?.status ?? [])
  const present = {
    clusterId: statuses[0]?.clusterId,
    revision: Math.max(...statuses.map(({ revision }) => Number(revision))),
    without,
    leaving,
  }
  const findFresh = async (): Promise<BackupJson | undefined> =>
    (await readBackups(session)).find((backup) => isFresh(backup, present))
  // Prefer a follower, which is less busy than the leader.
  const [host, ...others] = healthy
    .filter(([name]) => name !== leaving)
    .toSorted(([, a], [, b]) => Number(isLeader(a)) - Number(isLeader(b)))
    .map(([name]) => name)
  let backup = await findFresh()
  if (backup === undefined && host !== undefined)
    backup = await saveInTurn(session, [host, ...others], (each) => {
      const waitS = each === (others.at(-1) ?? host) ? patienceS.full : patienceS.brief
      return saveAndFind(session, each, waitS, findFresh)
    })
  if (backup === undefined) throw noBackup()
  session.emit({
    type: 'note',
    message: `instead of a snapshot: backup ${backup.name} on ${backup.host}, revision ${backup.revision}`,
  })
  return backup.name
}

interface Present extends Pick<BeforeChange, 'without' | 'leaving'> {
  clusterId: string | undefined
  revision: number
}

/** Whether a backup has the current data, can be trusted, and lies on a host that stays. */
export function isFresh(
  backup: Pick<BackupJson, 'clusterId' | 'revision' | 'host' | 'member' | 'comparedWith' | 'suspect'>,
  { clusterId, revision, without, leaving }: Present,
): boolean {
  // A backup of the possibly damaged member counts only if another member had the same data.
  const isTrusted = backup.suspect === null && (backup.member !== without || backup.comparedWith !== null)
  const stays = backup.host !== without && backup.host !== leaving
  return backup.clusterId === clusterId && backup.revision >= revision && isTrusted && stays
}

/** A failed job may still have saved a good backup: it also fails if copying fails or it finds a damaged member. */
async function saveAndFind(
  session: Session,
  host: string,
  waitS: number,
  find: () => Promise<BackupJson | undefined>,
): Promise<BackupJson | undefined> {
  try {
    await saveOn(session, host, { waitS })
  } catch (error) {
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
    const saved = await find()
    if (saved === undefined) throw error
    session.emit({ type: 'warning', host, message: `${error.message} after it was saved: ${error.answered}` })
    return saved
  }
  return find()
}

function noBackup(): DeployError {
  return refusedError({
    message: 'no host that stays in the cluster has a good backup of the present data',
    tried: 'use a backup instead of a snapshot',
    next: [`see the backups: ${suggest`backup list`}`, 'or run the same command without --use-backup'],
  })
}
