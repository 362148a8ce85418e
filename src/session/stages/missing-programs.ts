import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { FilePut } from '#host/host.ts'
import { architectureOf } from '#observe/parse/host.ts'
import type { Session } from '../session.ts'

/** Returns the binaries to upload into `folder` for a throwaway etcd, if the host lacks the inventory's release. */
export async function missingPrograms(
  { cluster, connections, signal, emit }: Session,
  host: string,
  folder: string,
): Promise<FilePut[]> {
  const options = { what: 'look for etcd', signal, timeoutMs: 30_000 }
  const { etcd, etcdctl } = layoutOf(cluster)
  const script = { text: machineIfMissing, args: [etcd, etcdctl, cluster.version] }
  const { stdout } = await runScript(hostOf(connections, host), script, options)
  // The script prints the host's processor type only if the binaries are missing.
  const machine = stdout.trim()
  if (machine === '') return []
  const architecture = architectureOf(machine)
  const architectures = new Set(architecture === undefined ? [] : [architecture])
  const brought = await fetchBinaries({ cluster, architectures, download: true, emit, signal })
  if (brought === 'not-at-hand') return []
  return [...brought.values()].flat().map(({ path, mode, owner, group, content }) => {
    return { path: `${folder}/${path.slice(path.lastIndexOf('/') + 1)}`, mode, owner, group, content }
  })
}

const machineIfMissing = shellFile(import.meta.url, './machine-if-missing.sh')
