import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { copyFiles, writeFiles } from '../../found/on-hosts.ts'
import { newOpensslCa, type OpensslCa } from '../../found/openssl-ca.ts'
import { shakeHands } from '../../instruments/handshakes.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { expectDone, summaryOf } from '../support/run-events.ts'
import { siteOf, type UnmanagedSite } from './found-site.ts'
import { prepareHosts, runUnit, untilSucceeds } from './hand-made.ts'

const hosts = ['node1', 'node2', 'node3'] as const
const etcdctl = 'etcdctl --endpoints https://127.0.0.1:2379 --insecure-transport=false --insecure-skip-tls-verify'
const peerUrl = (host: NodeName, scheme: string): string => `${scheme}://${labHost(host).address}:2380`

/** Follows the steps that the obstacles name, on a cluster that keeps its quorum. */
describe('from auto-tls to a conversion', { timeout: 200_000 }, () => {
  let site: UnmanagedSite
  let settings: Record<string, string> = { AUTO_TLS: 'true', PEER_AUTO_TLS: 'true' }
  let peerScheme = 'https'

  async function configure(host: NodeName): Promise<void> {
    const { address } = labHost(host)
    const all = {
      NAME: host,
      DATA_DIR: '/var/lib/etcd',
      INITIAL_CLUSTER: hosts.map((each) => `${each}=${peerUrl(each, peerScheme)}`).join(','),
      LISTEN_PEER_URLS: peerUrl(host, peerScheme),
      INITIAL_ADVERTISE_PEER_URLS: peerUrl(host, peerScheme),
      LISTEN_CLIENT_URLS: `https://${address}:2379,https://127.0.0.1:2379`,
      ADVERTISE_CLIENT_URLS: `https://${address}:2379`,
      ...settings,
    }
    const lines = Object.entries(all).map(([name, value]) => `ETCD_${name}=${value}`)
    await writeFiles(host, { '/etc/etcd.env': lines.join('\n') }, '644')
  }

  async function round(changes: Record<string, string>, scheme = peerScheme): Promise<void> {
    const isUpdate = scheme !== peerScheme
    settings = { ...settings, ...changes }
    peerScheme = scheme
    for (const host of hosts) {
      const id = `$(${etcdctl} member list | grep ${host} | cut -d, -f1)`
      if (isUpdate) await untilSucceeds(host, `${etcdctl} member update ${id} --peer-urls=${peerUrl(host, scheme)}`)
      await configure(host)
      await hostOutput(host, 'systemctl restart etcd')
      await untilSucceeds(host, `${etcdctl} put ${host} value`)
    }
  }

  async function obstacles(): Promise<string[]> {
    const { run, answer } = await site.look('--binaries', 'installed:/usr/local/bin')
    expect(run.code, run.stdout + run.stderr).toBe(0)
    return [...new Set(answer?.obstacles.map(({ message }) => message))]
  }

  async function installCertificates(ca: OpensslCa, name: string): Promise<void> {
    for (const host of hosts) {
      const { cert, key } = await ca.issue(host, {
        subject: '/CN=member',
        names: [labHost(host).address, '127.0.0.1'],
        days: 400,
      })
      const at = `/etc/tls/${name}`
      await copyFiles(host, {
        [`${at}-ca.crt`]: ca.cert,
        [`${at}-ca.key`]: ca.key,
        [`${at}.crt`]: cert,
        [`${at}.key`]: key,
      })
    }
  }

  const peerFiles = (name: string) => ({
    PEER_CERT_FILE: `/etc/tls/${name}.crt`,
    PEER_KEY_FILE: `/etc/tls/${name}.key`,
  })

  beforeAll(async () => {
    await prepareHosts(hosts)
    site = siteOf({ endpoints: [] }, hosts)
    await installCertificates(await newOpensslCa('/CN=clients', 800), 'clients')
    await installCertificates(await newOpensslCa('/CN=peers', 800), 'peers')
    const service = 'Type=notify\nUser=etcd\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd'
    await Promise.all(hosts.map((host) => configure(host).then(() => runUnit(host, 'etcd', { service }))))
  }, 200_000)

  afterAll(() => site.remove())

  test('replaces the certificates that etcd has created', async () => {
    expect(await obstacles()).toEqual([
      expect.stringContaining('(auto-tls)'),
      expect.stringContaining('(peer-auto-tls)'),
    ])
    await expectDone(site.run('snapshot save', 'auto.db'))
    await expectDone(site.run('status'))
    await round({ AUTO_TLS: 'false', CERT_FILE: '/etc/tls/clients.crt', KEY_FILE: '/etc/tls/clients.key' }, 'http')
    await round({ PEER_AUTO_TLS: 'false' })
    expect(await obstacles()).toEqual(['it uses TLS only for its clients'])
    await expectDone(site.run('status'))
  })

  test('enables TLS for peers', async () => {
    await round({
      ...peerFiles('peers'),
      PEER_TRUSTED_CA_FILE: '/etc/tls/peers-ca.crt',
      PEER_CLIENT_CERT_AUTH: 'true',
    })
    await round({}, 'https')
    expect(await obstacles()).toEqual([])
    await expectDone(site.run('status'))
  })

  test('is converted with its two CAs, and has two after a CA rotation', async () => {
    const issuers = (): Promise<string[]> =>
      Promise.all([2379, 2380].map(async (port) => (await shakeHands(labHost('node1').address, port)).issuer))
    await expectDone(site.run('adopt --convert --yes'))
    const renewal = await site.run('rotate-certs')
    expect(renewal.code, renewal.stdout).toBe(0)
    expect(await issuers()).toEqual(['CN=clients', 'CN=peers'])
    expect(summaryOf(await site.run('tls isolate-peers')).changed).toEqual([])
    await expectDone(site.run('rotate-certs --ca --no-pause --no-snapshot'))
    expect(await issuers()).toEqual([expect.stringMatching(/^CN=etcd CA /), expect.stringMatching(/^CN=etcd peer CA /)])
    for (const command of ['certs list', 'status']) await expectDone(site.run(command))
  })
})
