import { once } from 'node:events'
import { connect, type ClientHttp2Session } from 'node:http2'
import { request } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { loadClients, leadership } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site, SiteOptions } from '../support/site.ts'
import { cases } from '../support/tier.ts'
import { installEtcdctl, installPackages, members, readSettingsFor, startOn } from './programs.ts'
import { clientStatus } from './verdicts.ts'

const { address } = labHost('node4')
const url = `https://${address}:2379`
const quota = { 'quota-backend-bytes': '16MiB' } as const
const kinds = cases<[kind: string, options: Partial<SiteOptions>]>(
  [['/readyz on the client port', { settings: quota }]],
  [['/health on the metrics port', { version: labRelease['3.4'], settings: quota, metricsPort: 2381 }]],
)
const patience = { timeout: 60_000, interval: 250 }
/** Added to the printed file: a log of the member of each connection, and the results of the checks. */
const instruments = `  log /dev/log local0 info
  log-format "port %cp member %s"
listen stats
  bind ${address}:8404
  mode http
  timeout client 1m
  timeout server 1m
  timeout connect 1m
  stats uri /
`

for (const [kind, options] of kinds)
  describe.runIf(debianMissing() === undefined)(`haproxy that checks ${kind}`, () => {
    let site: Site
    let tls: Tls | undefined

    beforeAll(async () => {
      await labReset(['node4'])
      await installPackages('node4', ['haproxy'])
      const reloadWith = ['systemctl', 'try-reload-or-restart', 'haproxy']
      const haproxy = { cn: 'haproxy', deliver: { to: [address], directory: '/etc/haproxy/etcd', reloadWith } }
      site = await newCluster(members, { ...options, tls: { sans: [address], clients: { haproxy } } })
      tls = (await loadClients(site)).tls
    }, 600_000)
    afterAll(async () => {
      site.remove()
      await labReset(['node4'])
    })

    async function start(...args: string[]): Promise<void> {
      const install =
        'cat >/etc/haproxy/haproxy.cfg; haproxy -dW -c -f /etc/haproxy/haproxy.cfg && systemctl restart haproxy'
      await hostOutput('node4', install, (await readSettingsFor(site, 'haproxy', ...args)) + instruments)
      await expect.poll(inUse, patience).toEqual(members)
    }

    test('serves programs on 127.0.0.1 of its machine', async () => {
      await start()
      const etcdctl = await installEtcdctl('node4', site.inventory.version)
      const flags = '--endpoints https://127.0.0.1:2379 --cacert ca.crt --cert haproxy.crt --key haproxy.key'
      expect(await hostOutput('node4', `cd /etc/haproxy/etcd; ${etcdctl} ${flags} put a b`)).toBe('OK\n')
    })

    test('neither it, nor a monitor, a port scan or a nightly job raises an alarm', { timeout: 400_000 }, async () => {
      await labReset(['node5'])
      onTestFinished(async () => void (await labReset(['node5'])), 120_000)
      const etcdctl = await installEtcdctl('node5', site.inventory.version)
      const addresses = members.map((name) => labHost(name).address)
      const first = `--endpoints https://${addresses[0]}:2379`
      // Like check_http -C, this fetches the member's certificate and has none of its own. etcdctl 3.4 skips the
      // verification only with --insecure-transport=false.
      await startOn(
        'node5',
        'monitor',
        `while :; do ${etcdctl} ${first} --insecure-transport=false --insecure-skip-tls-verify --command-timeout 1s get a; sleep 2; done`,
      )
      await startOn(
        'node5',
        'scan',
        `while :; do for to in {${addresses.join(',')}}/{2379,2380}; do : </dev/tcp/$to; done; echo GET / >/dev/tcp/${addresses[1]}/2379; sleep $((RANDOM % 4 + 1)); done`,
      )
      await startOn(
        'node4',
        'job',
        `cd /etc/haproxy/etcd; timeout 10 env ${etcdctl} ${first} --cacert ca.crt --cert haproxy.crt --key haproxy.key watch a`,
      )
      await sleep(15_000)
      const note = expect.stringContaining(
        `a caller at ${labHost('node5').address}, which is no known client`,
      ) as string
      await expect.poll(() => clientStatus(site), patience).toEqual({ code: 0, warnings: note })
      await expectDone(site.run('maintain'))
      const { findings } = JSON.parse((await site.run('diagnose')).stdout) as DiagnosisJson
      expect(findings.filter(({ code }) => code === 'client-rejected').map(({ grave }) => grave)).toEqual([
        false,
        false,
      ])
    })

    test(
      'while a follower and the leader restart, only requests on its own connections fail',
      { timeout: 400_000 },
      async () => {
        await start('--listen', address)
        const { leader, term } = await leadership('node1')
        const follower = leader === 'node3' ? 'node2' : 'node3'
        for (const member of [follower, leader as NodeName] as const) {
          const stopping = await failuresDuring(tls, () => hostOutput(member, 'systemctl stop etcd'))
          const afterwards = await failuresDuring(tls, async () => {
            await expect.poll(checks, patience).toMatch(new RegExp(`,${member},.*,DOWN,`))
            await hostOutput(member, 'systemctl start etcd')
            await expect.poll(inUse, patience).toEqual(members)
          })
          for (const port of [...stopping, ...afterwards])
            await expect.poll(() => membersOf(port), patience).toContain(member)
          // haproxy also closes a connection that it is just trying at the member when it marks the member as down.
          expect(afterwards.length).toBeLessThan(3)
        }
        const restarting = await failuresDuring(tls, () => hostOutput('node1', 'systemctl restart etcd'))
        for (const port of restarting) await expect.poll(() => membersOf(port), patience).toContain('node1')
        await expect.poll(inUse, patience).toEqual(members)
        expect((await leadership('node1')).term).toBeGreaterThan(term)
      },
    )

    test('closes the connections to a leader that hangs, and keeps the silent ones to the others', async () => {
      const sessions = new Map<string, ClientHttp2Session>()
      for (let tries = 0; tries < 9 && sessions.size < members.length; tries++) {
        const session = connect(url, tls).on('error', () => {})
        await once(session, 'connect')
        sessions.set(String((session.socket as TLSSocket).getPeerCertificate().subject.CN), session)
      }
      const leader = (await leadership('node1')).leader as NodeName
      const open = (): string[] => members.filter((name) => sessions.get(name)?.destroyed === false)
      expect(open()).toEqual(members)
      await hostOutput(leader, 'systemctl kill -s STOP etcd')
      await expect.poll(open, patience).not.toContain(leader)
      await hostOutput(leader, 'systemctl kill -s CONT etcd')
      await expect.poll(inUse, patience).toEqual(members)
      expect(open()).toEqual(members.filter((name) => name !== leader))
      for (const session of sessions.values()) session.destroy()
    })

    test('keeps the members after a new CA, and with a full quota', { timeout: 400_000 }, async () => {
      await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
      const fill =
        'for i in $(seq 40); do head -c 1000000 /dev/zero | etcdctl put big || break; done; etcdctl alarm list'
      expect(await hostOutput('node1', fill)).toContain('NOSPACE')
      expect(await failuresDuring((await loadClients(site)).tls, () => sleep(8000))).toEqual([])
      await expect.poll(inUse, patience).toEqual(members)
    })

    test('leaves out a learner', async () => {
      await start('--listen', address)
      const id = await hostOutput('node1', 'etcdctl member list | grep node3 | cut -d, -f1')
      await hostOutput('node3', 'systemctl stop etcd')
      await hostOutput('node1', `etcdctl member remove ${id}`)
      const add = `etcdctl member add node3 --learner --peer-urls https://${labHost('node3').address}:2380`
      await expect.poll(async () => (await onHost('node1', add)).code, patience).toBe(0)
      await expect.poll(inUse, patience).toEqual(['node1', 'node2'])
      const learner = 'env ETCD_DATA_DIR=/var/lib/etcd/learner ETCD_INITIAL_CLUSTER_STATE=existing /opt/etcd/bin/etcd'
      await hostOutput('node3', `systemd-run --unit learner -p EnvironmentFile=/etc/etcd/etcd.env ${learner}`)
      await expect.poll(async () => (await onHost('node3', 'etcdctl get a --consistency=s')).code, patience).toBe(0)
      await sleep(8000)
      expect(await checks()).toMatch(/,node3,.*,DOWN,.*,L7(RSP|STS),/)
      expect(await inUse()).toEqual(['node1', 'node2'])
    })
  })

async function checks(): Promise<string> {
  return (await fetch(`http://${address}:8404/;csv`)).text()
}

/** Returns the members that haproxy uses and whose last check has succeeded. */
async function inUse(): Promise<string[]> {
  const table = await checks()
  return [...table.matchAll(/^etcd-test,(node\d),.*,UP,.*L7OK,/gm)].map(([, name = '']) => name)
}

/** A later connection may get the same port. */
async function membersOf(port: number): Promise<string[]> {
  const log = await hostOutput('node4', 'journalctl -u haproxy -o cat')
  return [...log.matchAll(new RegExp(`port ${port} member (\\S+)`, 'g'))].map(([, name = '']) => name)
}

/** Sends requests, each on a new connection, and returns the local ports of those that fail. */
async function failuresDuring(tls: Tls | undefined, work: () => Promise<unknown>): Promise<number[]> {
  const over = new AbortController()
  const working = work().finally(() => over.abort())
  const requests: Promise<number[]>[] = []
  const send = async (): Promise<void> => {
    for (; !over.signal.aborted; await sleep(40)) requests.push(read(tls))
  }
  await Promise.all([working, send()])
  return (await Promise.all(requests)).flat()
}

/** The read is serializable, because etcd itself may reject other requests while its leader changes. */
function read(tls: Tls | undefined): Promise<number[]> {
  return new Promise((resolve) => {
    let port = 0
    const options = { ...tls, method: 'POST', agent: false, signal: AbortSignal.timeout(30_000) }
    request(`${url}/v3/kv/range`, options, (answer) => resolve(answer.resume().statusCode === 200 ? [] : [port]))
      .on('socket', (socket) => socket.on('connect', () => (port = socket.localPort ?? 0)))
      .on('error', () => resolve([port]))
      .end(JSON.stringify({ key: btoa('a'), serializable: true }))
  })
}
