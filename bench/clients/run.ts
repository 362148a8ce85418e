import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { sourceHash } from '../../test/gate/where-run.ts'
import { startGoClient, type GoEvent } from '../../test/go-client/client.ts'
import { installPackages, members, readSettingsFor } from '../../test/integration/clients/programs.ts'
import { loadClients } from '../../test/integration/support/cluster.ts'
import { newCluster } from '../../test/integration/support/new-cluster.ts'
import type { Site } from '../../test/integration/support/site.ts'
import { hostOutput, labHost, labReset } from '../../test/lab/lab.ts'
import { machine } from '../machine.ts'
import type { Peer } from '../options.ts'
import type { Bench } from '../situation.ts'
import { seenIn, type ClientReport } from './report.ts'
import { plannedWorks, type PlannedWork } from './works.ts'

type Sample = { work: string } & Record<'direct' | 'proxied', GoEvent[]>

/** Each round does all work on a new cluster. */
export async function measureClients(peers: readonly Peer[], bench: Bench): Promise<ClientReport> {
  await labReset(['node4'])
  await installPackages('node4', ['haproxy'])
  const samples: Sample[] = []
  for (let round = 1; round <= bench.rounds; round++) {
    const site = await clusterWithProxy()
    try {
      for (const work of plannedWorks(site, peers, bench)) {
        const sample = await sampleOf(site, work)
        samples.push(sample)
        bench.say(`${round}: ${work.name} ${JSON.stringify([sample.direct, sample.proxied].map(seenIn))}`)
      }
    } finally {
      site.remove()
    }
  }
  await labReset(['node4'])
  const rows = [...Map.groupBy(samples, ({ work }) => work)].map(([work, same]) => ({
    work,
    direct: seenIn(same.flatMap(({ direct }) => direct)),
    proxied: seenIn(same.flatMap(({ proxied }) => proxied)),
  }))
  return {
    date: new Date().toISOString(),
    program: sourceHash(),
    processor: machine().processor,
    rounds: bench.rounds,
    rows,
  }
}

async function clusterWithProxy(): Promise<Site> {
  const { address } = labHost('node4')
  const directory = '/etc/haproxy/etcd'
  await hostOutput('node4', `systemctl stop haproxy; rm -rf ${directory}`)
  const reloadWith = ['systemctl', 'try-reload-or-restart', 'haproxy']
  const haproxy = { cn: 'haproxy', deliver: { to: [address], directory, reloadWith } }
  const site = await newCluster(members, { tls: { sans: [address], clients: { haproxy } } })
  const settings = await readSettingsFor(site, 'haproxy', '--listen', address)
  await hostOutput('node4', 'cat >/etc/haproxy/haproxy.cfg; systemctl restart haproxy', settings)
  return site
}

/** New clients have streams on all members, which the previous work has moved away from some. */
async function sampleOf(site: Site, { name, prepare, run }: PlannedWork): Promise<Sample> {
  await prepare?.()
  const { endpoints, tls } = await loadClients(site)
  const files = (['ca', 'cert', 'key'] as const).map((flag) => [flag, join(site.folder, `go.${flag}`)] as const)
  for (const [flag, file] of files) writeFileSync(file, tls?.[flag] ?? '', { mode: 0o600 })
  const start = (prefix: string, urls: string[]) =>
    startGoClient({
      ...Object.fromEntries(files),
      prefix: `/${Date.now()}/${prefix}`,
      endpoints: urls.join(),
      rate: 100,
    })
  const direct = await start(
    'direct',
    endpoints.map(({ url }) => url),
  )
  const proxied = await start('proxied', [`https://${labHost('node4').address}:2379`])
  try {
    await sleep(1500)
    const fromMs = Date.now()
    await run()
    // A request that hangs, or a lease that is not renewed, shows only after 5 s.
    await sleep(5000)
    const isDuring = ({ atMs }: GoEvent): boolean => atMs >= fromMs
    return { work: name, direct: direct.events.filter(isDuring), proxied: proxied.events.filter(isDuring) }
  } finally {
    await Promise.all([direct.stop(), proxied.stop()])
  }
}
