import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { bringBinaries } from '#desired/fetch-binaries.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import type { Host } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { architectureOf } from '#observe/parse/host.ts'
import type { FoundEtcd } from './etcd.ts'
import { searchEtcd, type Searching } from './search.ts'

interface Lending extends Searching {
  cluster: Cluster
  /** An etcd that will be refused needs no etcdctl. */
  isRefused?: (etcd: FoundEtcd) => boolean
  onLendingError?: (host: string, error: DeployError) => void
}

/** Finds every etcd that runs on a host, each with an etcdctl that knows it, if one is at hand. */
export async function findEtcd(context: Lending, name: string, folder?: string): Promise<FoundEtcd[]> {
  const found = await searchEtcd(context, name, folder)
  return Promise.all(
    found.map(async (etcd) => {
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
async function lendEtcdctl(host: Host, { version }: FoundEtcd, { cluster, emit, signal }: Lending): Promise<string> {
  const options = { what: 'lend etcdctl to the host', signal, timeoutMs: 300_000 }
  const { binaries } = cluster
  const installed = 'kind' in binaries && binaries.kind === 'installed' ? `${binaries.path}/etcdctl` : ''
  const { stdout } = await runScript(host, { text: findPlace, args: [installed] }, options)
  const [machine = '', folder = '', hasInstalled] = stdout.split('\n')
  if (hasInstalled === 'installed') return installed
  const architecture = architectureOf(machine) ?? 'amd64'
  const desired = { ...cluster, version: version === '' ? cluster.version : version }
  const brought = await bringBinaries({
    cluster: desired,
    architectures: new Set([architecture]),
    download: true,
    emit,
    signal,
  })
  const files = brought === 'not-at-hand' ? [] : (brought.get(architecture) ?? [])
  const etcdctl = files.find(({ path }) => path.endsWith('/etcdctl'))
  if (etcdctl === undefined)
    throw new DeployError({ host: host.name, message: 'the source of binaries has no etcdctl' })
  const path = `${folder}/etcdctl`
  const lent = await runScript(
    host,
    { text: lend, args: [folder], files: [{ ...etcdctl, path }], changes: false },
    options,
  )
  if (lent.code === 0) return path
  throw new DeployError({ host: host.name, message: 'etcdctl could not be lent to the host', answered: lent.stderr })
}

const findPlace = shellFile(import.meta.url, './find-lending-place.sh')

const lend = shellFile(import.meta.url, './lend-etcdctl.sh')
