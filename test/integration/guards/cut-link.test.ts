import { readdirSync, readFileSync } from 'node:fs'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { loadClients, leadership } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { ownEtcdctl } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone, problemsOf, problemText, stoppedMembers } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilAllHealthy } from '../support/until-healthy.ts'
import { restartingPlaybook } from './restarting-playbook.ts'

const three: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 400_000 }
let site: Site
/** The leader, which reaches both others. */
let middle: NodeName
let left: NodeName
let right: NodeName

beforeAll(async () => void (site = await newCluster(three)))
afterAll(async () => {
  site.remove()
  await labReset(three)
})

test('with one cut link, no command stops the member that holds the cluster together', long, async () => {
  await findLeader()
  const recorder = await startRecorder(await loadClients(site))
  onTestFinished(() => recorder.abandon())
  const { address } = labHost(right)
  const heal = await withRules(left, [`INPUT -s ${address} -j DROP`, `OUTPUT -d ${address} -j DROP`])
  const before = await traces()
  for (const command of [
    ['stop', '--on', middle, '--yes'],
    ['exec', '--rolling', '--yes', '--', 'true'],
    ['restart'],
    ['run', restartingPlaybook(site, middle)],
    ['member remove', middle, '--yes'],
    ['member replace', middle, '--yes'],
    ['rotate-certs', '--ca', '--yes'],
  ]) {
    const run = await expectEnd(site.run(command), 3, /no link between node\d and node\d/)
    expect(problemsOf(run), command.join(' ')).toMatchObject([{ code: 'quorum-at-risk' }])
  }
  expect(await traces()).toEqual(before)
  const { quorum } = JSON.parse((await site.run('status')).stdout) as { quorum: unknown }
  expect(quorum).toMatchObject({ healthy: 3, survives: 0, critical: [middle] })
  expect(stoppedMembers(await expectEnd(site.run(['restart', '--on', left]), 0, /peer-port-blocked/))).toEqual([left])
  await heal()
  expectUnharmed(await recorder.stop())
})

test('a link that rejects connections in one direction is down', long, async () => {
  await findLeader()
  const heal = await withRules(right, [`INPUT -s ${labHost(left).address} -p tcp --dport 2380 -j REJECT`])
  await expectEnd(site.run(['stop', '--on', middle, '--yes']), 3, /no link between/)
  expect(await diagnosed()).toEqual([`${left} cannot connect to the peer port of ${right}`])
  await heal()
})

test('diagnose names a link that drops packets in one direction, and a blocked client port', long, async () => {
  await findLeader()
  await withRules(left, [`OUTPUT -d ${labHost(right).address} -p tcp --dport 2380 -j DROP`])
  await withRules(middle, ['INPUT -p tcp --dport 2379 -m addrtype ! --src-type LOCAL -j DROP'])
  await expectEnd(site.run(['stop', '--on', middle, '--yes']), 3, /etcd-deploy diagnose/)
  expect(await diagnosed()).toEqual([
    `${left} cannot connect to the peer port of ${right}`,
    `clients cannot reach ${middle}`,
  ])
})

test('a cut link between two others blocks no start, and its repair makes the cluster healthy', long, async () => {
  await findLeader()
  const { address } = labHost(right)
  const heal = await withRules(left, [`INPUT -s ${address} -j DROP`, `OUTPUT -d ${address} -j DROP`])
  await expectDone(site.run(['stop', '--on', middle, '--allow-downtime']))
  await expectDone(site.run('start'))
  await hostOutput(middle, `${ownEtcdctl} put serves again`)
  await heal()
  await expect.poll(async () => (await site.run('status')).code, { timeout: 60_000 }).toBe(0)
})

test('if large packets do not reach a new member, the advice names the MTU', long, async () => {
  await labReset(['node4'])
  onTestFinished(async () => void (await labReset(['node4'])))
  await withRules('node4', ['INPUT -p tcp ! --dport 22 ! -i lo -m length --length 1401:65535 -j DROP'])
  const { nodes, ssh } = site.inventory
  const node4 = { address: labHost('node4').address }
  site.edit({ nodes: { ...nodes, node4 }, ssh: { ...ssh, timeouts: { start: '20s' } } })
  const run = await expectEnd(site.run(['member add', 'node4', '--yes']), 1, /compare the MTU.*etcd-deploy diagnose/)
  expect(problemText(run)).not.toContain('port is open')
})

test('if names no longer resolve, status warns, and no member is stopped', long, async () => {
  const lines = three.map((host) => `${labHost(host).address} ${host}.guards.test`).join('\n')
  const nodes = three.map((host) => {
    const { address } = labHost(host)
    return [host, { address, peer: { address: `${host}.guards.test`, listen: address } }] as const
  })
  site.remove()
  await labReset(three)
  site = await newSite({ nodes: three, tls: { mode: 'off' } })
  site.edit({ nodes: Object.fromEntries(nodes) })
  await Promise.all(three.map((host) => hostOutput(host, `cp /etc/hosts /root/hosts; echo '${lines}' >>/etc/hosts`)))
  await expectDone(site.run('up'))
  await expectDone(site.run('status'))
  await Promise.all(three.map((host) => hostOutput(host, 'cat /root/hosts >/etc/hosts')))
  const before = await traces()
  const status = await site.run('status')
  expect(JSON.parse(status.stdout)).toMatchObject({ exitCode: 4, quorum: { survives: 1 } })
  expect(status.stdout).toContain('peer-name-unknown')
  for (const command of [['restart'], ['exec', '--rolling', '--yes', '--', 'true']])
    await expectEnd(site.run(command), 1, /could not join again after a stop: node\d cannot resolve/)
  await expectEnd(site.run(['stop', '--on', 'node1', '--yes']), 3, /could not join again/)
  expect(await traces()).toEqual(before)
})

/** The present findings about the network and about paused hosts. A busy machine may add others. */
async function diagnosed(): Promise<string[]> {
  const { stdout } = await site.run(['diagnose', '--since', '15s'])
  const { findings } = JSON.parse(stdout) as DiagnosisJson
  return findings
    .filter(({ code, ongoing }) => ongoing && /blocked|network-cut|packet-loss|host-paused/.test(code))
    .map(({ message }) => message)
    .toSorted((a, b) => b.localeCompare(a))
}

async function findLeader(): Promise<void> {
  await untilAllHealthy('node1')
  const { leader } = await leadership('node1')
  ;[middle, left, right] = three.toSorted((a, b) => Number(b === leader) - Number(a === leader)) as [
    NodeName,
    NodeName,
    NodeName,
  ]
}

/** Returns the function that removes the rules. */
async function withRules(host: NodeName, rules: readonly string[]): Promise<() => Promise<unknown>> {
  const all = (verb: string) => rules.map((rule) => `iptables -w ${verb} ${rule}`).join('\n')
  await hostOutput(host, all('-I'))
  const remove = () => hostOutput(host, `{ ${all('-D')}; } 2>/dev/null || :`)
  onTestFinished(async () => void (await remove()))
  return remove
}

/** The files and processes of the members, and the inventory with its records and snapshots. */
async function traces(): Promise<unknown> {
  const processes = await Promise.all(three.map((host) => hostOutput(host, 'pidof etcd')))
  const files = readdirSync(site.folder, { recursive: true }).filter((path) => /\.db$|operation/.test(String(path)))
  return [await footprints(three), processes, files, readFileSync(site.file, 'utf8')]
}
