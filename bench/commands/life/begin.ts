import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'

import { labHost, nodes } from '../../../test/lab/lab.ts'
import { mustRun } from '../../../test/lab/process.ts'
import { labLogin, labLoginOptions, plainHosts } from '../hosts.ts'
import type { ByTools } from '../samples.ts'
import type { Stopwatch } from '../stopwatch.ts'

/** From bare hosts to a cluster with the data of the trial. */
export async function begin(watch: Stopwatch): Promise<void> {
  const { size, folder, release } = watch.trial
  const members = nodes.slice(0, size.members)
  await writeInventory(watch)
  const cwd = join(folder, 'init')
  await mkdir(cwd)
  const addresses = members.map((name) => `${name}=${labHost(name).address}`).join()
  const cluster = ['--cluster', 'bench', '--etcd', release.version, '--nodes', addresses, '--binaries', release.tarball]
  await watch.changes('init', { args: [...cluster, ...labLoginOptions], cwd, isTextOnly: true })
  await watch.reads('completion', { args: ['bash'], isTextOnly: true })
  await watch.reads('plan', { about: 'a new cluster' })
  await watch.changes('up', { about: 'a new cluster', args: ['--yes'] })
  await watch.changes('down', { about: 'without data', args: ['--purge', '--yes'] })

  await restore(watch)
}

/** Also creates the hosts again. */
export async function writeInventory(watch: Stopwatch): Promise<void> {
  const { size, release } = watch.trial
  const members = nodes.slice(0, size.members)
  await plainHosts(members)
  await watch.write({
    cluster: 'bench',
    version: release.version,
    nodes: Object.fromEntries(members.map((name) => [name, { address: labHost(name).address }])),
    ssh: labLogin,
    binaries: { file: release.tarball },
    settings: { 'quota-backend-bytes': '8GiB' },
    backup: { every: '90d', keep: { last: 5000 } },
  })
}

export async function restore(watch: Stopwatch): Promise<void> {
  const { size, release, snapshot } = watch.trial
  await watch.tool('inspect', async () => {
    await mustRun('sha256sum', [snapshot])
    await mustRun(join(release.folder, 'etcdutl'), ['snapshot', 'status', snapshot])
  })
  await watch.reads('snapshot status', { args: [snapshot], byTools: { inspect: 1 } })
  await watch.changes('snapshot restore', { args: [snapshot, '--yes'], byTools: rebuilding(size.members) })
}

/** One member is restored, and each other one gets a snapshot. */
export function rebuilding(members: number): ByTools {
  return { restore: 1, save: members - 1, start: members }
}
