import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { differing, servedSerials } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

describe('certificates are verified before members get them', () => {
  let site: Site

  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts })
    await expectDone(site.run('up'))
  })

  afterAll(() => site.remove())

  test('a cluster under load moves to a company CA that allows only the addresses of the members', async () => {
    const network = labHost('node1').address.replace(/\.\d+$/, '.0')
    const taken = await importCa(site, `permitted;DNS:example.com,permitted;IP:${network}/255.255.255.0`)
    expect(taken.code, taken.stderr).toBe(0)
    expect(taken.stderr).toMatch(/does not allow node1, node2, node3, localhost, 127\.0\.0\.1, ::1: certificates/)
    const recorder = await startRecorder(await loadClients(site))
    await expectDone(site.run(['rotate-certs', '--ca', '--to', 'imported', '--no-snapshot']))
    await expectDone(site.run(['rotate-certs', '--ca', '--continue', '--no-snapshot']))
    expectUnharmed(await recorder.stop(), { longestGapMs: 3000 })
    await expectDone(site.run(['rotate-certs', '--ca', '--continue', '--no-snapshot']))
    await expectHealthy('node2')
  })

  test('a CA that does not allow the addresses of members is refused, and each such address is listed', async () => {
    const { address } = labHost('node1')
    const run = await importCa(site, `permitted;IP:${address}/255.255.255.255`)
    expect(run.code).toBe(2)
    for (const host of ['node2', 'node3'] as const) expect(run.stderr).toContain(labHost(host).address)
    expect(run.stderr).toMatch(/does not allow .*\n[^]*next/)
  })

  test('a name that the CA does not allow is refused before a certificate is issued, and the cluster does not change', async () => {
    const before = await servedSerials(hosts)
    site.edit({ tls: { sans: ['etcd.example.org'] } })
    const run = await site.run('up')
    site.edit({ tls: {} })
    expect(run.code, run.stdout).toBe(3)
    expect(problemText(run)).toMatch(/does not allow etcd\.example\.org \(it permits example\.com/)
    expect(differing(before, await servedSerials(hosts))).toEqual([])
  })

  test('an address that the CA does not allow is refused before change-ip edits the inventory and writes its record', async () => {
    const address = '10.99.0.1'
    await hostOutput('node1', `ip addr add ${address}/32 dev eth0`)
    const before = readFileSync(site.file, 'utf8')
    const run = await site.run(['change-ip', 'node1', address, '--yes'])
    await hostOutput('node1', `ip addr del ${address}/32 dev eth0`)
    expect(run.code, run.stdout).toBe(3)
    expect(problemText(run)).toContain(`does not allow ${address}`)
    expect(readFileSync(site.file, 'utf8')).toBe(before)
    expect((await site.run('plan')).code).toBe(0)
  })

  test('--on limits new certificates to the given member', async () => {
    const before = await servedSerials(hosts)
    site.edit({ tls: { key: 'ecdsa-p384' } })
    await expectDone(site.run(['up', '--on', 'node3']))
    expect(differing(before, await servedSerials(hosts)).toSorted()).toEqual(['node3 peer', 'node3 server'])
    await expectDone(site.run('up'))
    expect(differing(before, await servedSerials(hosts))).toHaveLength(6)
  })

  test('if another member rejects the new certificates of the first one, its previous ones are restored and rotate-certs stops', async () => {
    const before = await servedSerials(hosts)
    // This etcdctl stands for any reason for which a member rejects a certificate.
    const rejecting = `#!/bin/sh
case $ETCDCTL_CERT:$ETCDCTL_INSECURE_SKIP_TLS_VERIFY in
*/tls/peer.crt:true) echo 'x509: certificate signed by unknown authority' >&2; exit 1 ;;
esac
exec /opt/etcd/bin/etcdctl.real "$@"`
    const each = (command: string) => Promise.all(hosts.map((host) => hostOutput(host, command)))
    await each(
      `cd /opt/etcd/bin && cp -p etcdctl etcdctl.real && cat >etcdctl.new <<'END'\n${rejecting}\nEND\nchmod 755 etcdctl.new && mv etcdctl.new etcdctl`,
    )
    const run = await site.run('rotate-certs')
    await each('cd /opt/etcd/bin && mv etcdctl.real etcdctl')
    expect(run.code, run.stdout).toBe(1)
    expect(problemText(run)).toMatch(
      /rejects the new certificates of this member, so the previous ones were restored; no other member/,
    )
    expect(differing(before, await servedSerials(hosts))).toEqual([])
    await expectDone(site.run('rotate-certs'))
    expect(differing(before, await servedSerials(hosts))).toHaveLength(6)
  })
})

let made = 0

/** Creates the CA with `openssl req`, as the administrators of a company would. */
async function importCa(site: Site, constraints: string): Promise<Run> {
  const [cert, key] = [join(site.folder, 'corp.crt'), join(site.folder, 'corp.key')]
  await mustRun('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-noenc', '-days', '3650', '-subj', `/CN=corp CA ${++made}`,
    '-keyout', key, '-out', cert, '-addext', 'keyUsage=critical,keyCertSign,cRLSign', '-addext', `nameConstraints=critical,${constraints}`]) // prettier-ignore
  const args = ['certs', 'import-ca', '-i', site.file, '--ca-cert', cert, '--ca-key', key]
  return runEtcdDeploy(args, { timeoutMs: 60_000, env: site.env })
}
