import { mkdtempSync, writeFileSync } from 'node:fs'
import { loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { diagnosisText } from '#features/diagnose/text.ts'
import { noColors } from '#ui/colors.ts'
import { deleteKeys } from '../integration/keys/client.ts'
import { newCluster } from '../integration/support/new-cluster.ts'
import type { Site } from '../integration/support/site.ts'
import { hostOutput, type NodeName } from '../lab/lab.ts'
import { incidents } from './all.ts'
import type { Incident } from './incident.ts'
import { compact } from './of-clients.ts'
import { clients, makeLeader, members, put, Scene } from './scene.ts'

// Provokes incidents on a running lab of four hosts, and saves what `diagnose` collects as the data of its unit tests:
// `node test/incidents/main.ts [NAME…]`. Each takes up to a minute. On a busy machine, its own load is recorded too.

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(incidents)
const journals = mkdtempSync(join(tmpdir(), 'incidents-'))
console.log(`The journals of the hosts are saved in ${journals}`)
let last: { site: Site; isShared: boolean } | undefined
for (const name of names) {
  const incident = incidents[name]
  if (incident === undefined) throw new Error(`${name} is none of ${Object.keys(incidents).join(', ')}`)
  try {
    const diagnosis = await record(name, incident, await clusterFor(incident))
    const findings = diagnosis.findings.map((each) => [each.code, ...each.hosts].join(' '))
    const isRight = incident.expected ? isDeepStrictEqual(findings.toSorted(), incident.expected) : findings.length > 0
    const verdict = isRight ? (incident.expected ? 'right' : 'noticed') : 'WRONG'
    console.log(`\n${verdict} ${name}: ${findings.join(', ') || 'nothing'} (load ${loadavg()[0]})\n`)
    console.log(diagnosisText(diagnosis, { colors: noColors }))
    if (!isRight) process.exitCode = 1
  } catch (error) {
    console.log(`\nFAILED ${name}:`, error)
    if (last !== undefined) last.isShared = false
    process.exitCode = 1
  }
}
last?.site.remove()

/** Emptying and restarting a cluster is much faster than forming one, and resets etcd's counters too. */
async function clusterFor({ cluster: options }: Incident): Promise<Site> {
  if (last?.isShared !== true || options !== undefined) {
    last?.site.remove()
    last = undefined
    last = { site: await newCluster(members, { tls: { clients }, ...options }), isShared: options === undefined }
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

async function record(name: string, incident: Incident, site: Site): Promise<DiagnosisJson> {
  const scene = new Scene(site)
  const background = new Scene(site)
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
    await saveJournals(name, since)
    return JSON.parse(stdout) as DiagnosisJson
  } finally {
    await scene.end()
    await background.end()
  }
}

/** A host may be down. */
async function saveJournals(name: string, since: string): Promise<void> {
  const read = `journalctl --all --utc --output short-iso-precise --since @${Math.floor(Date.parse(since) / 1000)}`
  const save = async (host: NodeName) =>
    writeFileSync(join(journals, `${name}.${host}.log`), await hostOutput(host, read))
  await Promise.allSettled(members.map(save))
}
