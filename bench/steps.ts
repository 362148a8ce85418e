import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'

import { useFeatures } from '#base/feature-list.ts'
import { allFeatures } from '#features/all.ts'
import type { FilePut, Host, Script } from '#host/host.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import { etcdProbe, hostProbe } from '#observe/probe/host.ts'
import { labReset, nodes } from '../test/lab/lab.ts'
import { logIn } from './log-in.ts'
import { measure } from './measure.ts'
import { medians } from './median.ts'
import type { Release } from './release.ts'
import { inventoryName, makeSite } from './site.ts'
import type { Bench } from './situation.ts'
import { ownCommand } from './tools.ts'
import { openWays } from './ways.ts'

// The probe of a host also reads the files of features.
useFeatures(allFeatures)

/** The seconds of single steps, which overlap in a real run. Each runs alone, as one command on all three hosts at once. */
export interface Steps {
  rttMs: number
  seconds: Record<string, number>
}

export async function measureSteps(rttMs: number, bench: Bench): Promise<Steps> {
  const names = nodes.slice(0, 3)
  await labReset(names)
  const hostAccess = await openWays(names, { rttMs }, bench.folder)
  const hosts: Host[] = []
  try {
    const site = await makeSite({ ...bench, ways: hostAccess, folder: await mkdtemp(join(bench.folder, 'steps-')) })
    await measure(ownCommand(['up', '--json'], site), site.folder)
    const cluster = await loadInventory(join(site.folder, inventoryName))
    hosts.push(...(await logIn(cluster)))
    const rounds: Steps['seconds'][] = []
    while (rounds.length < bench.rounds) {
      const seconds: Steps['seconds'] = {}
      for (const [name, step] of Object.entries(stepsOf(cluster, bench.release))) {
        const begunMs = performance.now()
        await Promise.all(hosts.map(step))
        seconds[name] = (performance.now() - begunMs) / 1000
      }
      rounds.push(seconds)
      await Promise.all(hosts.map((host) => run(host, { text: 'rm /var/tmp/etcd*' })))
    }
    return { rttMs, seconds: medians(rounds) }
  } finally {
    for (const host of hosts) host.close()
    await hostAccess.close()
  }
}

function stepsOf(cluster: Cluster, { programs }: Release): Record<string, (host: Host) => Promise<unknown>> {
  const files = programs.map((program, index): FilePut => {
    const content = { kind: 'file' as const, ...program }
    return { path: `/var/tmp/etcd-${index}`, content, mode: 0o755, owner: 'root', group: 'root' }
  })
  const install = (...some: FilePut[]): Script => ({ text: 'install_files', files: some })
  return {
    'an empty command': (host) => run(host, { text: ':' }),
    'take and release the lock': async (host) => {
      const lock = await host.lock({ dir: '/run/bench', token: 'bench', holder: 'bench' }, [], options)
      if (lock.kind !== 'locked') throw new Error(`${host.name}: the lock is held`)
      await lock.release()
    },
    'read the hosts, for the checks and for each quorum check': (host) => {
      const hostNodes = cluster.nodes.filter(({ name }) => name === host.name)
      return run(
        host,
        ...hostNodes.flatMap((node) => [hostProbe(cluster, node).script, etcdProbe(cluster, node).script]),
      )
    },
    'etcd and etcdctl: receive': (host) =>
      run(host, { text: 'read -r _ size <&3; head -c "$size" <&3 >/var/tmp/etcd.gz', files }),
    'etcd and etcdctl: unpack': (host) => run(host, { text: 'gzip -d /var/tmp/etcd.gz' }),
    'etcd and etcdctl: checksum': (host) => run(host, { text: 'b2sum /var/tmp/etcd' }),
    'etcd and etcdctl: sync': (host) => run(host, { text: 'sync /var/tmp/etcd' }),
    'etcd and etcdctl: all four, as `up` does them': (host) => run(host, install(...files)),
    'etcd and etcdctl: all four, in two SSH channels': (host) =>
      Promise.all(files.map((file) => run(host, install({ ...file, path: `${file.path}-again` })))),
  }
}

const options = { what: 'measure', signal: new AbortController().signal, timeoutMs: 60_000 }

async function run(host: Host, ...scripts: Script[]): Promise<void> {
  const { blocks, stderr } = await host.run(scripts, options)
  if (blocks.some(({ code }) => code !== 0)) throw new Error(`${host.name}: ${stderr}`)
}
