import { loadavg } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { deleteKeys } from '../integration/keys/client.ts'
import { newCluster } from '../integration/support/new-cluster.ts'
import type { Site } from '../integration/support/site.ts'
import { hostOutput } from '../lab/lab.ts'
import { incidents } from './all.ts'
import type { Incident } from './incident.ts'
import { compact } from './of-clients.ts'
import { clients, makeLeader, members, put, Scene } from './scene.ts'

// Provokes incidents on a running lab of four hosts, and saves what `diagnose` collects as the data of its unit tests:
// `node test/incidents/main.ts [NAME…]`. Each takes up to a minute. On a busy machine, its own load is recorded too.

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(incidents)
let last: { site: Site; options: Incident['cluster'] } | undefined
for (const name of names) {
  const incident = incidents[name]
  if (incident === undefined) throw new Error(`${name} is none of ${Object.keys(incidents).join(', ')}`)
  try {
    const found = await record(name, incident, await clusterFor(incident))
    const isRight = isDeepStrictEqual(found.toSorted(), incident.expected)
    console.log(`${isRight ? 'right' : 'WRONG'} ${name}: ${found.join(', ') || 'nothing'} (load ${loadavg()[0]})`)
    if (!isRight) process.exitCode = 1
  } catch (error) {
    console.log(`FAILED ${name}:`, error)
    process.exitCode = 1
  }
}
last?.site.remove()

/** Emptying and restarting a cluster is much faster than forming one, and resets etcd's counters too. */
async function clusterFor({ cluster: options }: Incident): Promise<Site> {
  if (last === undefined || !isDeepStrictEqual(last.options, options)) {
    last?.site.remove()
    last = undefined
    last = { site: await newCluster(members, { tls: { clients }, ...options }), options }
    return last.site
  }
  const scene = new Scene(last.site)
  await hostOutput('node1', 'for try in 1 2 3 4 5; do etcdctl endpoint health --cluster && break; done')
  const kv = await scene.kv()
  await put(kv, '/any', 1)
  await deleteKeys(kv, '/')
  await compact(scene)
  await scene.end()
  await Promise.all(members.map((host) => hostOutput(host, 'etcdctl --command-timeout 60s defrag')))
  for (const host of members) await hostOutput(host, 'systemctl restart etcd')
  return last.site
}

async function record(name: string, incident: Incident, site: Site): Promise<string[]> {
  const [scene, background] = [new Scene(site), new Scene(site)]
  try {
    await makeLeader('node1')
    await incident.prepare?.(scene)
    await scene.end()
    await sleep(3000)
    const since = new Date().toISOString()
    if (incident.isIdle !== true) await background.bystander()
    await sleep(1000)
    await incident.provoke?.(scene)
    if (incident.hasEnded === true) await scene.end().then(() => sleep(4000))
    const file = join(import.meta.dirname, 'recordings', `${name}.recording`)
    const { code, stdout, stderr } = await site.run(['diagnose', '--since', since, '--out', file])
    if (code !== 0 && code !== 4) throw new Error(stdout + stderr)
    return (JSON.parse(stdout) as DiagnosisJson).findings.map((each) => [each.code, ...each.hosts].join(' '))
  } finally {
    await scene.end()
    await background.end()
  }
}
