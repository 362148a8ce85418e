import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { fetchBinaries } from '#desired/fetch-binaries.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Host } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { architectureOf } from '#observe/parse/host.ts'
import type { UnmanagedEtcd } from './etcd.ts'
import { searchEtcd, type Searching } from './search.ts'

interface FindContext extends Searching {
  cluster: Cluster
  /** Returns true for an etcd that the command will refuse, so that no temporary etcdctl is installed for it. */
  isRefused?: (etcd: UnmanagedEtcd) => boolean
  onLendingError?: (host: string, error: DeployError) => void
}

/**
 * Finds every etcd that runs on the host `name`. If one has no etcdctl, tries to lend it one: a temporary copy of the
 * same version. `folder` is a further directory on the host to search for client certificates.
 */
export async function findEtcd(context: FindContext, name: string, folder?: string): Promise<UnmanagedEtcd[]> {
  const etcds = await searchEtcd(context, name, folder)
  return Promise.all(
    etcds.map(async (etcd) => {
      // A program that embeds etcd has no version. It is only reported, so it needs no etcdctl.
      if (etcd.etcdctl !== undefined || etcd.version === '' || context.isRefused?.(etcd) === true) return etcd
      try {
        return { ...etcd, etcdctl: await lendEtcdctl(hostOf(context.connections, name), etcd, context) }
      } catch (error) {
        if (context.signal.aborted || !(error instanceof DeployError)) throw error
        context.onLendingError?.(name, error)
        return { ...etcd, lendingError: error.message }
      }
    }),
  )
}

/**
 * Some containers have etcd, but no etcdctl. Puts one into a directory that the host removes after a quarter of an
 * hour, also if this run is killed. Returns its path.
 */
async function lendEtcdctl(
  host: Host,
  { version }: UnmanagedEtcd,
  { cluster, emit, signal }: FindContext,
): Promise<string> {
  const options = { what: 'lend etcdctl to the host', signal, timeoutMs: 300_000 }
  const { binaries } = cluster
  const installedEtcdctl = 'kind' in binaries && binaries.kind === 'installed' ? `${binaries.path}/etcdctl` : ''
  const { stdout } = await runScript(host, { text: findDirectoryScript, args: [installedEtcdctl] }, options)
  // The script prints the machine's architecture, a temporary directory, and whether the inventory's etcdctl exists.
  const [machine = '', folder = '', hasInstalled] = stdout.split('\n')
  if (hasInstalled === 'installed') return installedEtcdctl
  const architecture = architectureOf(machine) ?? 'amd64'
  const desired = { ...cluster, version: version === '' ? cluster.version : version }
  const binariesByArch = await fetchBinaries({
    cluster: desired,
    architectures: new Set([architecture]),
    download: true,
    emit,
    signal,
  })
  const files = binariesByArch === 'not-at-hand' ? [] : (binariesByArch.get(architecture) ?? [])
  const etcdctl = files.find(({ path }) => path.endsWith('/etcdctl'))
  if (etcdctl === undefined)
    throw new DeployError({ host: host.name, message: 'the source of binaries has no etcdctl' })
  const path = `${folder}/etcdctl`
  const lent = await runScript(
    host,
    { text: lendScript, args: [folder], files: [{ ...etcdctl, path }], changes: false },
    options,
  )
  if (lent.code === 0) return path
  throw new DeployError({ host: host.name, message: 'etcdctl could not be lent to the host', answered: lent.stderr })
}

const findDirectoryScript = shellFile(import.meta.url, './find-lending-place.sh')

const lendScript = shellFile(import.meta.url, './lend-etcdctl.sh')
