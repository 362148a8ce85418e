import { mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { hostOutput, labHost } from '../../../test/lab/lab.ts'
import { mustRun } from '../../../test/lab/process.ts'
import { labLoginOptions, plainHosts } from '../hosts.ts'
import type { Stopwatch } from '../stopwatch.ts'
import { rebuilding } from './begin.ts'

/** Returns a directory with what `backup.copyWith` would have copied. */
export async function fetchState(watch: Stopwatch): Promise<string> {
  const { folder } = watch.trial
  await watch.edit({ state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } } })
  await watch.changes('up', { about: 'share the state', args: ['--yes'] })
  const cwd = await mkdtemp(join(folder, 'fetched-'))
  await watch.changes('state fetch', { args: [labHost('node1').address, ...labLoginOptions], cwd })
  await watch.changes('state passphrase', { args: ['--new', 'env:ETCD_STATE_PASSPHRASE'] })
  await watch.changes('state resolve', { args: ['--keep', 'local'] })
  const copies = await mkdtemp(join(folder, 'copies-'))
  const copy = join(copies, 'bench-2026-11-21T06-00-00Z-node1')
  const byTools = { save: 1 }
  await watch.changes('snapshot save', { about: 'after recover', args: [`${copy}.db`], byTools })
  const sealed = await hostOutput('node1', 'base64 /var/lib/etcd-deploy/*.shared/bench.age')
  await writeFile(`${copy}.state.age`, Buffer.from(sealed, 'base64'))
  return copies
}

export async function restoreState(watch: Stopwatch, copies: string): Promise<void> {
  const members = await watch.members()
  await plainHosts(members)
  const cwd = await mkdtemp(join(watch.trial.folder, 'restored-'))
  await watch.changes('state restore', { args: [copies, '--yes'], cwd, byTools: rebuilding(members.length) })
}

/** One member with the data of the trial, which somebody has set up by hand. */
export async function adopt(watch: Stopwatch): Promise<void> {
  const { folder, release, snapshot } = watch.trial
  const { address, container } = labHost('node1')
  await plainHosts(['node1'])
  await mustRun('docker', ['cp', `${release.folder}/.`, `${container}:/usr/bin`])
  await mustRun('docker', ['cp', snapshot, `${container}:/var/tmp/snapshot.db`])
  const [client, peer] = [2379, 2380].map((port) => `http://${address}:${port}`)
  const member = `--name node1 --data-dir /var/lib/etcd --initial-advertise-peer-urls ${peer} --initial-cluster node1=${peer}`
  const urls = `--listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${peer}`
  const script = `set -e
    etcdutl snapshot restore /var/tmp/snapshot.db ${member}
    cat >/etc/systemd/system/by-hand.service
    systemctl enable --now by-hand`
  const unit = `[Service]\nType=notify\nExecStart=/usr/bin/etcd ${member} ${urls}\n[Install]\nWantedBy=multi-user.target\n`
  await hostOutput('node1', script, unit)

  const cwd = await mkdtemp(join(folder, 'adopted-'))
  await watch.changes('adopt', { args: [address, ...labLoginOptions, '--binaries', release.tarball, '--yes'], cwd })
  const consent = ['--yes', '--allow-downtime', '--no-snapshot']
  await watch.changes('adopt --convert', { args: consent, cwd, byTools: { start: 1 } })
  await watch.changes('tls enable', { args: ['--no-pause', ...consent], cwd, byTools: { start: 2 } })
  await watch.changes('tls isolate-peers', { args: ['--yes', '--allow-downtime'], cwd, byTools: { start: 1 } })
}
