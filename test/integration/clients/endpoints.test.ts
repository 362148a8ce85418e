import { existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { notesOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'
import { installEtcdctl, installPackages, readSettingsFor } from './programs.ts'

let site: Site
let notes = ''
const tools = mkdtempSync(join(tmpdir(), 'etcdctl-here-'))

beforeAll(async () => {
  await labReset(['node1', 'node2', 'node3'])
  site = await newSite({
    nodes: ['node1', 'node2', 'node3'],
    tls: { sans: ['etcd.lab.test', '*.etcd.lab.test'], clients: { apiserver: { cn: 'kube-apiserver-etcd-client' } } },
  })
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(0)
  notes = notesOf(up)
  const { ready } = await prepareReleases()
  const release = ready.find(({ version }) => version === site.inventory.version)
  await mustRun('tar', ['-C', tools, '--strip-components=1', '-xzf', release?.tarball ?? ''])
})
afterAll(() => site.remove())

async function endpoints(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runEtcdDeploy(['endpoints', '-i', site.file, ...args], {
    timeoutMs: 20_000,
    env: site.env,
  })
  expect(code, stderr).toBe(0)
  return stdout
}

test('up names the command endpoints', () => {
  expect(notes).toContain(`etcd-deploy endpoints --for etcdctl -i ${site.file}`)
})

test('etcdctl on the controller reaches the whole cluster with the printed settings', async () => {
  const script = 'eval "$1"; exec "$2" endpoint health'
  const health = await mustRun('sh', [
    '-c',
    `${script} 2>&1`,
    'sh',
    await endpoints('--for', 'etcdctl'),
    join(tools, 'etcdctl'),
  ])
  expect(health.match(/is healthy/g)).toHaveLength(3)
})

test('the flags for kube-apiserver name files that certs export writes, and members accept them', async () => {
  const dir = join(site.folder, 'handed-out')
  const flags = (await endpoints('--for', 'kube-apiserver', '--dir', dir)).trim().split('\n')
  const exported = await runEtcdDeploy(
    ['certs', 'export', 'apiserver', '-i', site.file, '--format', 'pem', '--out', dir],
    {
      timeoutMs: 20_000,
      env: site.env,
    },
  )
  expect(exported.code, exported.stderr).toBe(0)
  const [servers = '', ca = '', cert = '', key = ''] = flags.map((flag) => flag.replace(/^[^=]*=/, ''))
  for (const file of [ca, cert, key]) expect(existsSync(file), file).toBe(true)
  const access = [`--endpoints=${servers}`, `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`]
  expect(await mustRun(join(tools, 'etcdctl'), [...access, 'put', 'a', 'b'])).toBe('OK\n')
})

test.runIf(debianMissing() === undefined)(
  'etcdctl finds the members by the printed SRV records',
  { timeout: 600_000 },
  async () => {
    await installPackages('node1', ['dnsmasq-base'])
    const start = `cat >/etc/dnsmasq.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf
      dnsmasq --no-resolv --local=/test/ --bind-interfaces --listen-address=127.0.0.1`
    await hostOutput('node1', start, forDnsmasq(await readSettingsFor(site, 'dns')))
    // Without records, etcdctl would use the member on its own host.
    await hostOutput('node1', 'iptables -A OUTPUT -p tcp -d 127.0.0.1 --dport 2379 -j DROP')
    const others = (await prepareReleases()).ready
      .map(({ version }) => version)
      .filter((each) => each !== site.inventory.version)
    for (const version of cases([site.inventory.version], others)) {
      const etcdctl = `${await installEtcdctl('node1', version)} --cacert ca.crt --cert admin.crt --key admin.key`
      for (const insecure of [true, false]) {
        const flags = `--discovery-srv etcd.lab.test --insecure-discovery=${insecure}`
        const answer = await hostOutput('node1', `cd /etc/etcd-admin; ${etcdctl} ${flags} put a b 2>&1 || :`)
        expect.soft(answer, `${version} ${flags}`).toMatch(/^OK$/m)
      }
    }
  },
)

/** dnsmasq reads no zone files. */
function forDnsmasq(zone: string): string {
  return zone
    .replaceAll(/^(\S+)\. \d+ IN SRV (\d+) (\d+) (\d+) (\S+)\.$/gm, 'srv-host=$1,$5,$4,$2,$3')
    .replaceAll(/^(\S+)\. \d+ IN A (\S+)$/gm, 'host-record=$1,$2')
}
