import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Cluster } from '#inventory/model.ts'
import { defaultBackupDirectory } from '#inventory/rules/backup.ts'
import { readUnlessHanging } from '#observe/disk/unless-hanging.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import { jobLayoutOf } from './job/layout.ts'

/** The backups that `down --purge` deletes. */
export interface PurgedBackups {
  /**
   * The clusters whose default backups are deleted. The present one is listed even if it has no backup yet, because a
   * timer may save one before `down` has finished.
   */
  clusterIds: string[]
  backups: StoredBackup[]
}

export interface StoredBackup {
  host: string
  /**
   * `default`: saved while the inventory had no key `backup`. `configured`: saved while it had one. `renamed`: the user
   * has given it another name.
   */
  kind: 'default' | 'renamed' | 'configured'
  clusterId: string
  name: string
}

/**
 * Hosts save backups even if the inventory has no key `backup`. `down --purge` deletes only these default backups,
 * never those that the user has asked for. Finds them, and prints which backups will be deleted and which stay.
 */
export async function findDefaultBackups(session: Session, observed: ObservedState): Promise<PurgedBackups> {
  const { cluster, connections, signal, emit } = session
  const none = { clusterIds: [], backups: [] }
  const directory = cluster.backup?.directory ?? defaultBackupDirectory(cluster.service.name)
  const hosts = reachedHosts(observed)
  // `noBackup` is an object if the default directory collides with another path. The hosts have then saved no backups.
  if (typeof cluster.noBackup === 'object') return none
  if (cluster.backup !== undefined && cluster.backup.isDefault !== true) {
    emit({ type: 'note', message: `the backups in ${directory} stay, because the inventory sets backup` })
    return none
  }
  const options = { what: 'list the backups', signal, timeoutMs: 30_000 }
  const listings = await Promise.all(
    hosts.map(async ([host]) => {
      const script = { text: purge, args: [directory, cluster.name] }
      return { host, ...(await readUnlessHanging(hostOf(connections, host), directory, script, options)) }
    }),
  )
  const unread = listings.filter(({ code }) => code !== 0).map(({ host }) => host)
  if (unread.length > 0) {
    emit({ type: 'warning', message: `all backups stay, because ${directory} cannot be read on ${unread.join(', ')}` })
    return none
  }
  const stored = listings.flatMap(({ host, stdout }) => parseStored(host, stdout))
  // The ID of the present cluster, from each host's bootstrap marker (`formed`). Backups have it without leading zeros.
  const present = hosts.flatMap(([, hostState]) =>
    hostState.formed
      ? { clusterId: hostState.formed.clusterId.replace(/^0+/, ''), isConfigured: hasConfiguredJob(cluster, hostState) }
      : [],
  )
  const purged = choosePurged(stored, present)
  for (const [host, hostBackups] of Map.groupBy(purged.backups, (backup) => backup.host))
    emit({
      type: 'note',
      message: `${host}: --purge deletes these backups in ${directory}: ${hostBackups.map(({ name }) => name).join(', ')}`,
    })
  const keptCount = stored.length - purged.backups.length
  if (keptCount > 0)
    emit({
      type: 'note',
      message: `--purge keeps ${countText(keptCount, 'renamed or configured backup')} in ${directory}`,
    })
  return purged
}

/**
 * Chooses the default backups to delete. If any backup or host shows that a cluster once had the key `backup`, all
 * backups of that cluster stay.
 */
export function choosePurged(
  stored: readonly StoredBackup[],
  present: readonly { clusterId: string; isConfigured: boolean }[],
): PurgedBackups {
  const evidence = [
    ...stored.map(({ clusterId, kind }) => ({ clusterId, isConfigured: kind === 'configured' })),
    ...present,
  ]
  const clusterIds = [...Map.groupBy(evidence, ({ clusterId }) => clusterId)]
    .filter(([id, group]) => /^[0-9a-f]{1,16}$/.test(id) && group.every(({ isConfigured }) => !isConfigured))
    .map(([id]) => id)
  const backups = stored.filter(({ kind, clusterId }) => kind === 'default' && clusterIds.includes(clusterId))
  return { clusterIds, backups }
}

export async function deleteDefaultBackups(
  { cluster, connections, signal }: Session,
  observed: ObservedState,
  { clusterIds }: PurgedBackups,
): Promise<void> {
  if (clusterIds.length === 0) return
  const what = 'delete the backups'
  const args = [defaultBackupDirectory(cluster.service.name), cluster.name, ...clusterIds]
  await Promise.all(
    reachedHosts(observed).map(async ([host]) => {
      const script = { text: purge, args, changes: true }
      const result = await runScript(hostOf(connections, host), script, { what, signal, timeoutMs: 300_000 })
      if (result.code !== 0) throw new DeployError(scriptFailure(host, what, result))
    }),
  )
}

/**
 * Whether the host's job comes from an explicit `backup` key. The user may have deleted that key from the inventory
 * without running `up` since.
 */
function hasConfiguredJob(cluster: Cluster, { files }: ReachedHost): boolean {
  const settings = files.get(jobLayoutOf(cluster).settings)?.text
  return settings !== undefined && !/^is_default=/m.test(settings)
}

function parseStored(host: string, output: string): StoredBackup[] {
  return [...output.matchAll(/^(default|renamed|configured) ([0-9a-f]{1,16}) ([\w.-]{1,200})$/gm)].map(
    ([, kind, clusterId = '', name = '']) => ({ host, kind: kind as StoredBackup['kind'], clusterId, name }),
  )
}

const purge = shellFile(import.meta.url, './purge.sh')
