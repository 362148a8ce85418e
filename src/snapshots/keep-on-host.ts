import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import type { ObservedState } from '#observe/state.ts'
import { saveInTurn } from './in-turn.ts'
import { saveTimeoutMs } from './save-script.ts'
import { snapshotSources } from './take.ts'

/**
 * Saves a verified snapshot on a host that stays in the cluster, for clusters without backups. The snapshot is never
 * deleted automatically. It avoids `without`, a member whose data may be damaged, and `leaving`, a node that the
 * command removes.
 */
export async function keepOnHost(
  { of: session, without, leaving }: { of: ObserveContext; without?: string | undefined; leaving?: string | undefined },
  observed: ObservedState,
  name: string,
): Promise<void> {
  const { cluster } = session
  const nodes = cluster.nodes.filter((node) => node.name !== without && node.name !== leaving)
  await saveInTurn(session, snapshotSources({ ...cluster, nodes }, observed), (source) => saveOn(session, source, name))
}

export function keptDirectory({ service }: Cluster): string {
  return `/var/backups/${service.name}-snapshots`
}

async function saveOn(
  { cluster, connections, emit, signal }: ObserveContext,
  { node, sizeBytes }: { node: Node; sizeBytes: number },
  name: string,
): Promise<void> {
  const host = hostOf(connections, node.name)
  const file = `${keptDirectory(cluster)}/${name}`
  // Require twice the size of the database, so that the member still has disk space for a defragmentation.
  const neededKiB = 2 * Math.ceil(sizeBytes / 1024) + 128 * 1024
  const limitMs = saveTimeoutMs(sizeBytes)
  const numbers = [neededKiB, Math.ceil(limitMs / 1000), sizeBytes].map(String)
  const script = { text: keep, args: [...memberAccess(cluster, node), file, ...numbers] }
  const what = `save a snapshot on ${node.name}`
  await task(emit, { id: 'snapshot', what, host: node.name }, async (onProgress) => {
    const { code, stderr } = await runScript(host, script, { what, signal, timeoutMs: 2 * limitMs, onProgress })
    if (code !== 0)
      throw new DeployError({
        host: node.name,
        message: 'no snapshot could be saved on this host',
        tried: `etcdctl snapshot save ${file}`,
        answered: code === exitDamaged ? 'it does not match its checksum' : stderr.trim() || `exit status ${code}`,
        next: 'fix that, or run the same command without --use-backup',
      })
  })
  emit({ type: 'note', message: `snapshot saved on ${node.name}: ${file}; delete it when you no longer need it` })
}

const exitDamaged = 65
const keep = shellFile(import.meta.url, './keep-on-host.sh')
