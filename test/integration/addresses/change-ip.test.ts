import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, onHost, spareAddress, stateFiles, type NodeName } from '../../lab/lab.ts'
import { enforcingSelinux } from '../distributions/selinux.ts'
import { loadClientsAt, loadClients, expectHealthy, makeLeader } from '../support/cluster.ts'
import { eventsOf, expectDone, expectProblem, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilAllHealthy, untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('refuses addresses that are in use, missing, unknown or invalid before it writes anything', async () => {
  const source = readFileSync(site.file, 'utf8')
  const refusals: [string[], number, RegExp][] = [
    [['node1', labHost('node2').address], 3, /belongs to node2/],
    [['node1', spareAddress(200)], 3, /does not have the address 10\.213\.\d+\.200/],
    [['nod1', spareAddress(200)], 2, /did you mean node1/],
    [['node1', spareAddress(999)], 2, /not an IPv4 address/],
    [['--map', '10.9.9.9=10.9.9.8'], 2, /no member is at 10\.9\.9\.9/],
  ]
  for (const [args, code, words] of refusals) {
    const run = await site.run(['change-ip', ...args, '--yes'])
    expect(run.code, run.stdout).toBe(code)
    expect(problemText(run)).toMatch(words)
    expect(eventsOf(run, 'change-begin')).toEqual([])
  }
  expect(readFileSync(site.file, 'utf8')).toBe(source)
})

test('refuses a new address where the host has another SSH key', async () => {
  const [old, other, stranger] = [labHost('node2').address, otherAddress('node2'), labHost('node4').address]
  const known = join(site.folder, 'known_hosts')
  const lines = readFileSync(stateFiles.knownHosts, 'utf8').split('\n')
  writeFileSync(known, lines.filter((line) => !line.split(' ')[0]?.split(',').includes(stranger)).join('\n'))
  const { ssh = {} } = site.inventory
  site.edit({ ssh: { ...ssh, knownHosts: known } })
  const source = readFileSync(site.file, 'utf8')
  await setAddresses('node2', [other])
  const run = await site.run(['change-ip', 'node2', stranger, '--yes'])
  await setAddresses('node2', [old, other])
  expect(run.code, run.stdout).toBe(3)
  expectProblem(run, coded('host-key-of-another', 'node2'))
  expect(eventsOf(run, 'change-begin')).toEqual([])
  expect(readFileSync(site.file, 'utf8')).toBe(source)
  site.edit({ ssh })
})

test('moves a leader whose host has both addresses without a failed write, and edits the inventory', async () => {
  const [old, other] = [labHost('node2').address, otherAddress('node2')]
  await setAddresses('node2', [old, other])
  // The test before took the address away. TCP waits longer after each lost packet, so node2 is back only after some seconds.
  await untilHealthy(async () => {
    await hostOutput('node1', 'etcdctl endpoint health --cluster')
    await makeLeader('node2')
    return true
  })
  // A health check needs only the links to the leader. So the link between node2 and node3 can still be waiting.
  await untilAllHealthy('node1')
  const source = readFileSync(site.file, 'utf8')
  const recorder = await startRecorder(await loadClients(site))
  const run = await site.run(['change-ip', 'node2', other, '--yes'])
  recorder.use(await loadClientsAt(site, { node2: other }))
  const report = await recorder.stop()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expectUnharmed(report)
  expect(summaryOf(run).restarted).toEqual(['node2'])
  expect(readFileSync(site.file, 'utf8')).toBe(source.replace(old, other))
  expect(await peerUrls()).toContain(`https://${other}:2380`)
  const again = await site.run(['change-ip', 'node2', other])
  expect(again.code, again.stdout).toBe(0)
  expect(summaryOf(again).changed).toEqual([])
})

test('up removes an old address that the host no longer has from the certificates, without a restart', async () => {
  const old = labHost('node2').address
  await setAddresses('node2', [otherAddress('node2')])
  // Open connections of the member came from the deleted address. TCP would notice this only after a minute or more.
  await hostOutput('node2', 'systemctl restart etcd')
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  expect(summaryOf(run).restarted).toEqual([])
  expect(await namings(old)).toEqual([])
})

test('moves a member whose old address is already gone, with the help of the others', async () => {
  const [old, other] = [labHost('node3').address, otherAddress('node3')]
  await setAddresses('node3', [other])
  const recorder = await startRecorder(await loadClientsAt(site, { node2: otherAddress('node2'), node3: undefined }))
  const run = await site.run(['change-ip', 'node3', other, '--yes', '--no-snapshot'])
  recorder.use(await loadClientsAt(site, { node2: otherAddress('node2'), node3: other }))
  const report = await recorder.stop()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expectUnharmed(report)
  await expectHealthy('node1')
  expect(await namings(old)).toEqual([])
  expect(readFileSync(site.file, 'utf8')).not.toContain(`"${old}"`)
})

test(
  'if all addresses are gone, the members form the cluster again at the new ones and keep their data',
  { timeout: 300_000 },
  async () => {
    await hostOutput('node1', 'etcdctl put kept yes')
    const before: Record<string, string> = {
      node1: labHost('node1').address,
      node2: otherAddress('node2'),
      node3: otherAddress('node3'),
    }
    const after: Record<string, string> = {
      node1: otherAddress('node1'),
      node2: labHost('node2').address,
      node3: labHost('node3').address,
    }
    await Promise.all(hosts.map((host) => setAddresses(host, [after[host] ?? ''])))
    const map = join(site.folder, 'new-subnet.txt')
    writeFileSync(
      map,
      `# the new subnet\r\n${hosts.map((host) => `${before[host]} = ${after[host]}`).join('\r\n')}\r\n`,
    )
    await expectSelinuxRefusal(map)
    const begun = performance.now()
    const run = await site.run(['change-ip', '--map', map, '--yes'])
    console.log(`no quorum until ${((performance.now() - begun) / 1000).toFixed(1)} s after the command began`)
    expect(run.code, run.stdout + run.stderr).toBe(0)
    await hostOutput('node3', 'rm /usr/local/sbin/iptables')
    expect(await hostOutput('node3', 'journalctl -o cat _PID=1')).toMatch(/Started .*alias/)
    await expectHealthy('node1')
    expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')
    const hashes = JSON.parse(await hostOutput('node1', 'etcdctl endpoint hashkv --cluster -w json')) as {
      HashKV: { hash: number }
    }[]
    expect(new Set(hashes.map(({ HashKV }) => HashKV.hash)).size).toBe(1)
    for (const address of Object.values(before)) expect(await namings(address)).toEqual([])
    for (const host of hosts) {
      expect(await hostOutput(host, 'iptables -t nat -S')).not.toContain('etcd-deploy')
      expect(await hostOutput(host, 'ls /var/lib/etcd')).toMatch(/member\.before-change-ip-/)
    }
    const status = await site.run('status')
    expect(status.code, status.stdout).toBe(0)
  },
)

test('changes ports, and an address from IPv4 to IPv6, without a failed write', async () => {
  const recorder = await startRecorder(
    await loadClientsAt(site, { node1: otherAddress('node1'), node2: undefined, node3: undefined }),
  )
  const { address6 } = labHost('node3')
  const options = ['--yes', '--no-snapshot']
  await expectDone(site.run(['change-ip', 'node2', '--peer-port', '12380', '--client-port', '12379', ...options]))
  await expectDone(site.run(['change-ip', 'node3', address6, ...options]))
  expectUnharmed(await recorder.stop())
  expect(await peerUrls()).toContain(':12380')
  expect(await peerUrls()).toContain(`//[${address6}]:`)
  expect(readFileSync(site.file, 'utf8')).toContain(address6)
  const up = await site.run('up')
  expect(up.code, problemText(up)).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
})

/** Leaves node3 with only the socket proxy, which its policy allows in the end. */
async function expectSelinuxRefusal(map: string): Promise<void> {
  const setBooleans = (value: string): Promise<string> =>
    hostOutput(
      'node3',
      `for use in bind connect; do printf '${value}' >/sys/fs/selinux/booleans/systemd_socket_proxyd_$use'_any'; done`,
    )
  await hostOutput('node3', `set -e; ln -s /bin/false /usr/local/sbin/iptables; ${enforcingSelinux}`)
  await setBooleans('0 0')
  const source = readFileSync(site.file, 'utf8')
  const run = await site.run(['change-ip', '--map', map, '--yes'])
  expect(run.code, run.stdout).toBe(3)
  expect(problemText(run)).toMatch(/SELinux[^]*install nftables[^]*setsebool \w+bind_any=on \w+connect_any=on/)
  expect([...eventsOf(run, 'change-begin'), ...eventsOf(run, 'record-written')]).toEqual([])
  expect(readFileSync(site.file, 'utf8')).toBe(source)
  await setBooleans('1 1')
}

async function peerUrls(): Promise<string> {
  return hostOutput('node1', 'etcdctl member list')
}

/** Returns each place that still contains an address: files, certificates, running processes, etcd's member list. */
async function namings(address: string): Promise<string[]> {
  const word = address.replaceAll('.', '\\.')
  const look = `
    grep -rlE '(^|[^0-9.])${word}([^0-9.]|$)' /etc/etcd /etc/etcd-admin /etc/systemd/system /usr/local/bin/etcdctl /var/lib/etcd-deploy
    tr '\\0' '\\n' </proc/$(pidof etcd)/environ | grep -v '^ETCD_INITIAL_' | grep -E '${word}([^0-9]|$)'
    etcdctl member list | grep -E '${word}([^0-9]|$)'`
  const found = await Promise.all(
    hosts.map(async (host) =>
      (await onHost(host, look)).stdout
        .split('\n')
        .filter((line) => line !== '')
        .map((line) => `${host}: ${line}`),
    ),
  )
  return [...found.flat(), ...(await certifiedFor(address))]
}

async function certifiedFor(address: string): Promise<string[]> {
  const { X509Certificate } = await import('node:crypto')
  const paths = ['server', 'peer'].flatMap((kind) => hosts.map((host) => ({ host, path: `/etc/etcd/tls/${kind}.crt` })))
  const found = await Promise.all(
    paths.map(async ({ host, path }) => {
      const { subjectAltName = '' } = new X509Certificate(await hostOutput(host, `cat ${path}`))
      return subjectAltName.split(', ').includes(`IP Address:${address}`) ? [`${host}: ${path}`] : []
    }),
  )
  return found.flat()
}
