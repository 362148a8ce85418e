import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { cutPort, healPorts } from '../../lab/faults.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { installEtcd3 } from './node-client.ts'
import { installEtcdctl, members, startOn } from './programs.ts'
import { clientStatus, clientWarnings } from './verdicts.ts'

const { address } = labHost('node4')
const urlOf = (name: NodeName): string => `https://${labHost(name).address}:2379`
const files = '--cacert /etc/app/ca.crt --cert /etc/app/app.crt --key /etc/app/app.key'
const clients = {
  app: { cn: 'app', deliver: { to: [address, 'node1'], directory: '/etc/app' } },
  coredns: { cn: 'coredns' },
}
const roles = { all: { readWrite: ['/'] } }
const users = { app: { roles: ['all'], password: { env: 'APP_PASSWORD' } }, coredns: { roles: ['all'] } }
const password = 'Pa55word-of-app'
const long = { timeout: 400_000 }
const patience = { timeout: 90_000, interval: 2000 }
const containing = (text: string): string => expect.stringContaining(text) as string
let site: Site

beforeAll(async () => {
  await labReset(['node4'])
  site = await newCluster(members, { settings: { 'log-level': 'warn', 'log-format': 'console' }, tls: { clients } })
  site.env['APP_PASSWORD'] = password
  for (const host of ['node1', 'node4'] as const) {
    await installEtcdctl(host, site.inventory.version)
    await hostOutput(host, 'for name in app narrow; do cp /var/tmp/etcdctl /usr/local/bin/$name; done')
  }
}, 600_000)

afterEach(async () => {
  for (const host of ['node1', 'node4'] as const) await hostOutput(host, 'systemctl stop app || :')
})

afterAll(async () => {
  site.remove()
  await labReset([...members, 'node4'])
})

test(
  'a young cluster with a quiet log, and a monitor on the machine of a nightly job, raise no alarm',
  long,
  async () => {
    // diagnose attributes a rejection to `up` until 2 s after its end, and this caller tries only once.
    await sleep(2000)
    await hostOutput('node4', `bash -c 'echo GET / >/dev/tcp/${labHost('node2').address}/2379'`)
    await startOn('node4', 'app', `while :; do app --endpoints ${urlOf('node1')} --cacert /etc/app/ca.crt get a; done`)
    const run = await site.run('diagnose')
    const { findings, complete } = JSON.parse(run.stdout) as DiagnosisJson
    const callers = findings.filter(({ code }) => code === 'client-rejected')
    expect(callers.map(({ message, grave }) => `${grave} ${message}`).toSorted()).toEqual([
      containing(`false a caller at ${address} sends no certificate`),
      `false a caller at ${address} speaks http`,
    ])
    // A busy machine adds true findings of its own.
    expect([run.code, complete]).toEqual([findings.length === callers.length ? 0 : 4, false])
    await expect
      .poll(() => clientStatus(site), patience)
      .toEqual({ code: 0, warnings: containing(`a caller at ${address}`) })
    await expectDone(site.run('maintain'))
  },
)

test('status advises tls.sans for a name that the certificate lacks, and that helps', long, async () => {
  await hostOutput('node4', `echo ${labHost('node2').address} etcd.test >>/etc/hosts`)
  const get = `app --endpoints https://etcd.test:2379 ${files} get a`
  await startOn('node4', 'app', `while :; do ${get}; sleep 1; done`)
  await expect
    .poll(() => clientStatus(site), patience)
    .toEqual({ code: 4, warnings: containing("add 'etcd.test' to tls.sans") })
  site.edit({ tls: { clients, sans: ['etcd.test'] } })
  await expectDone(site.run('up'))
  await hostOutput('node4', get)
})

test('status does not blame the certificate of a member that is cut off, and has rejected a client', long, async () => {
  onTestFinished(async () => {
    await healPorts('node2')
    await expect.poll(() => clientStatus(site), patience).toEqual({ code: 0, warnings: '' })
  }, 120_000)
  await cutPort('node2', 2380)
  // Without the CA, this client distrusts the member, so that the newest lines of the log are about certificates.
  await startOn('node4', 'app', `while :; do app --endpoints ${urlOf('node2')} --command-timeout 1s get a; done`)
  for (const logged of ['i/o timeout', 'bad certificate'])
    await expect.poll(() => hostOutput('node2', 'journalctl -u etcd --since -3s'), patience).toContain(logged)
  const { code, stdout } = await site.run('status')
  expect([code, stdout]).toEqual([1, containing('check that the peer port is open')])
  expect(stdout).not.toContain('a certificate does not match')
})

test('change-ip names a program beside another one and a container, but no job with all endpoints', long, async () => {
  const all = `app --endpoints ${members.map(urlOf).join(',')} ${files} watch a`
  const narrow = `narrow --endpoints ${urlOf('node3')} ${files} watch a`
  await setAddresses('node3', [labHost('node3').address, otherAddress('node3')])
  await startOn('node1', 'app', `${all} & ${narrow}`)
  // The job ends when the old endpoint closes.
  await startOn('node4', 'app', `${all} & while : </dev/tcp/${labHost('node3').address}/2379; do sleep 1; done`)
  await hostOutput('node2', behindNat)
  const admin = '--cacert /etc/etcd-admin/ca.crt --cert /etc/etcd-admin/admin.crt --key /etc/etcd-admin/admin.key'
  await startOn(
    'node2',
    'app',
    `ip netns exec box /opt/etcd/bin/etcdctl --endpoints ${urlOf('node3')} ${admin} watch a`,
  )
  onTestFinished(async () => void (await hostOutput('node2', 'systemctl stop app')))
  for (const host of ['node1', 'node2', 'node4'] as const)
    await expect
      .poll(() => hostOutput('node3', 'ss -tn state established sport = :2379'), patience)
      .toContain(`${labHost(host).address}:`)

  const map = `${labHost('node3').address}=${otherAddress('node3')}`
  const warnings = clientWarnings(
    await expectEnd(site.run(['change-ip', '--map', map, '--yes', '--no-snapshot']), 0, /run-end/),
  )
  site.edit({ nodes: { ...site.inventory.nodes, node3: { address: otherAddress('node3') } } })
  expect(warnings).toMatch(/^client-at-risk: .*\nclient-missing: /)
  for (const [named] of warnings.split('\n').map((line) => line.split(';'))) {
    expect(named).toContain(`${labHost('node1').address} (narrow)`)
    expect(named).toContain(labHost('node2').address)
  }
  expect(warnings).not.toContain('CoreDNS')
  expect(await hostOutput('node4', 'systemctl is-active app || :')).toBe('inactive\n')
  expect(warnings + (await clientStatus(site)).warnings).not.toContain(address)
})

test('a new user stops etcd3 for Node.js until its restart, as up says', long, async () => {
  site.edit({ auth: { roles, users } })
  await expectDone(site.run(['auth enable', '--yes']))
  // With Node.js 26, the library's gRPC cannot open a TLS connection to an IP address.
  await hostOutput('node4', `echo ${labHost('node1').address} node1 >>/etc/hosts`)
  const service = `${await installEtcd3('node4')} >/run/answers <<'END'\n${nodeService}\nEND`
  const answer = (): Promise<string> => hostOutput('node4', 'tail -n 1 /run/answers')
  await startOn('node4', 'app', service)
  await expect.poll(answer, patience).toBe('stored\n')
  expect(eventText(await expectEnd(site.run('up'), 0, /run-end/))).not.toMatch(/JSON gateway|client-keeps-old-token/)

  site.edit({ auth: { roles, users: { ...users, other: { roles: [] } } } })
  await expectEnd(site.run('up'), 4, /client-keeps-old-token.*with a password \(app\).*etcd3/)
  await expect.poll(answer, patience).toContain('revision of auth store is old')
  await startOn('node4', 'app', service)
  await expect.poll(answer, patience).toBe('stored\n')
})

/** The network of a container, whose connections the host's `ss` does not list. */
const behindNat = `set -e
  ip netns add box
  ip link add box0 type veth peer name box1 netns box
  ip address add 192.0.2.1/24 dev box0; ip link set box0 up
  ip -n box address add 192.0.2.2/24 dev box1; ip -n box link set box1 up
  ip -n box route add default via 192.0.2.1
  grep -q 1 /proc/sys/net/ipv4/ip_forward || echo 1 >/proc/sys/net/ipv4/ip_forward
  iptables -t nat -A POSTROUTING -s 192.0.2.2 -j MASQUERADE`

const nodeService = `
  const read = (name) => require('fs').readFileSync('/etc/app/' + name)
  const client = new (require('etcd3').Etcd3)({
    hosts: 'https://node1:2379',
    credentials: { rootCertificate: read('ca.crt'), certChain: read('app.crt'), privateKey: read('app.key') },
    auth: { username: 'app', password: '${password}' },
  })
  setInterval(() => client.put('/a').value('b').then(() => 'stored', String).then(console.log), 300)`
