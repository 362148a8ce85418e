import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, killHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { installScript } from '../support/dependent-units.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, expectOutcome } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { statusOf, textOf } from './support.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const hold = ['stop', '--on', 'node3', '--hold', 'new disk']
const long = { timeout: 400_000 }
let site: Site

const stateOf = async (unit: string): Promise<string> =>
  (await onHost('node3', `systemctl is-active ${unit}`)).stdout.trim()
const peerCertificate = (): Promise<string> => hostOutput('node3', 'cat /etc/etcd/tls/peer.crt')
const delivered = (host: NodeName): Promise<string> => hostOutput(host, 'cat /etc/app/app.crt')

beforeAll(async () => {
  site = await newCluster(hosts, {
    tls: { clients: { app: { cn: 'app', deliver: { to: hosts, directory: '/etc/app' } } } },
  })
  site.edit({ ssh: { ...site.inventory.ssh, timeouts: { connect: '3s', start: '60s' } } })
}, 200_000)

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test('nothing but start --on starts a held member', long, async () => {
  expect((await site.run(['stop', '--hold', 'all'])).code).toBe(2)
  expect((await site.run(['stop', '--on', 'node3', '--hold', 'one\n[Service]'])).code).toBe(2)
  await expectDone(site.run(hold))
  const client = '[Unit]\nWants=etcd.service\nAfter=etcd.service\n[Service]\nExecStart=sleep 600\n'
  await hostOutput('node3', 'cat >/etc/systemd/system/app.service && systemctl start app etcd', client)
  await expectDone(site.run(['up', '--yes']))
  expectOutcome(await site.run('start'), 0, [{ code: 'member-held' }])
  expectOutcome(await site.run(['restart', '--on', 'node3']), 3, [{ code: 'member-held' }])
  expectOutcome(await site.run(['stop', '--on', 'node2', '--hold', 'too']), 3, [{ code: 'quorum-at-risk' }])
  expectOutcome(await site.run(['rotate-certs', '--ca']), 3, [{ code: 'member-held' }])
  expect([await stateOf('app'), await stateOf('etcd')]).toEqual(['active', 'inactive'])
  expect((await statusOf(site, 4)).warnings.filter(({ severity }) => severity !== 'note')).toEqual([])
  expect(await textOf(site, 4, 'status', '--deep')).toMatch(/node3: held by \S+ since \S+: new disk/)
  await expectDone(site.run(['plan', '--detailed-exitcode']))
})

test('work goes on while its host is off, and it gets what it has missed', long, async () => {
  const oldCertificate = await peerCertificate()
  await killHost('node3')
  await expectDone(site.run(['rotate-certs', '--yes']))
  await expectDone(site.run(['up', '--yes']))
  expect(await textOf(site, 0, 'maintain')).toBe('')
  await expectDone(site.run(['maintain', '--dry-run']))
  expect(await textOf(site, 0, 'status', '--metrics')).toMatch(/^etcd_deploy_member_held.*member="node3".* 1$/m)
  expectOutcome(await site.run(['start', '--on', 'node3']), 1, [/member replace node3/])

  // An edit that nobody has applied is nothing that it has missed.
  await bootHost('node3')
  site.edit({ settings: { 'snapshot-count': 20_000 } })
  await expectDone(site.run(['start', '--on', 'node3']))
  expect(await peerCertificate()).not.toBe(oldCertificate)
  expect(await hostOutput('node3', 'cat /etc/etcd/etcd.env')).not.toContain('20000')
  expect(await delivered('node3')).toBe(await delivered('node1'))
  site.edit({ settings: {} })
  await statusOf(site, 0)
})

test('it gets a revocation also if the others are stopped, and its bound units after a boot', long, async () => {
  await hostOutput('node3', installScript(['app-bound']))
  await expectDone(site.run(hold))
  await textOf(site, 0, 'certs', 'issue', 'guest', '--out', `${site.folder}/guest`)
  await textOf(site, 0, 'certs', 'revoke', 'guest', '--yes')
  await killHost('node3')
  await bootHost('node3')
  await expectDone(site.run(['stop', '--on', 'node1,node2', '--allow-downtime']))
  await expectDone(site.run(['start', '--on', 'node1,node2,node3']))
  const [first, held] = await Promise.all(
    (['node1', 'node3'] as const).map((host) => hostOutput(host, 'sha256sum /etc/etcd/tls/client.crl')),
  )
  expect([held, await stateOf('app-bound')]).toEqual([first, 'active'])
  await hostOutput('node3', 'systemctl disable -q --now app-bound')
})

test('it gets what it has missed also if another member has lost its data', long, async () => {
  await expectDone(site.run(hold))
  const oldCertificate = await peerCertificate()
  await expectDone(site.run(['rotate-certs', '--yes']))
  await hostOutput('node2', 'systemctl stop etcd && rm -r /var/lib/etcd/member')
  await expectDone(site.run(['start', '--on', 'node3']))
  expect(await peerCertificate()).not.toBe(oldCertificate)
  await expectDone(site.run(['member replace', 'node2', '--yes']))
  await statusOf(site, 0)
})

test('a hold blocks no repair, and does not outlast its member', long, async () => {
  await expectDone(site.run(hold))
  await hostOutput('node3', 'rm -r /var/lib/etcd/member')
  expectOutcome(await site.run(['start', '--on', 'node3']), 3, [/member replace node3/])
  await expectDone(site.run(['member replace', 'node3', '--yes']))
  await statusOf(site, 0)

  // The held member is the only survivor of a lost zone.
  const zoneOf = (name: string): string => (name === 'node3' ? 'west' : 'east')
  const nodes = Object.entries(site.inventory.nodes).map(([name, node]) => [name, { ...node, zone: zoneOf(name) }])
  site.edit({ nodes: Object.fromEntries(nodes) })
  expect(await textOf(site, 0, 'plan', '--detailed-exitcode')).toContain('cannot survive the loss of zone east')
  await hostOutput('node3', 'etcdctl put kept yes')
  await expectDone(site.run(hold))
  await Promise.all([killHost('node1'), killHost('node2')])
  await expectDone(site.run(['recover', '--gone', 'east', '--yes']))
  expect(await hostOutput('node3', 'etcdctl get kept --print-value-only')).toBe('yes\n')

  await expectDone(site.run([...hold, '--yes']))
  await expectDone(site.run(['down', '--yes']))
  expect(await hostOutput('node3', 'ls /etc/systemd/system')).not.toContain('etcd')
})
