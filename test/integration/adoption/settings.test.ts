import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, describe, expect, test, type TestContext } from 'vitest'

import { readCertificate } from '#pki/certificate.ts'
import type { UnmanagedKind } from '../../found/found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../../found/on-hosts.ts'
import { newOpensslCa, type OpensslCa } from '../../found/openssl-ca.ts'
import { hostOutput, labHost, labReset, onHost, spareAddress, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { unmanagedSite, type UnmanagedSite } from './found-site.ts'

const alone = ['--yes', '--allow-downtime', '--no-snapshot']
const ssl = '/etc/etcd/ssl'
const oddDropIns = {
  'a-bom.conf': '\uFEFF[Unit]\nRequiresMountsFor=/var/lib\nConditionPathIsMountPoint=/missing\n',
  'b from windows.conf':
    '[Unit]\r\nWants=time-sync.target \\\r\n  nss-lookup.target\r\n[Service]\r\nEnvironment=ETCDCTL_A=1 \\\r\n  TOKEN=sesame\r\n',
  'c-reset.conf': '[Unit]\nConditionPathExists=\n[Service]\nSlice=%p.slice\n',
  'd-no-section.conf': 'Nice=7\n',
}

// A conversion mostly waits, so both groups run at once, on different hosts.
describe('a converted member equals the found one', { concurrent: true, timeout: 400_000 }, () => {
  const host = 'node4'
  afterAll(() => labReset([host]))

  test(
    'an etcd on localhost stays there, and its data in /root must move first',
    { concurrent: false },
    async (context) => {
      const site = await oneMember(context, host, '3.5.30', ['--data-dir /root/etcd', '--wal-dir='])
      const { run, answer } = await site.look()
      expect(run.code, run.stdout).toBe(0)
      expect(answer?.obstacles.map(({ message }) => message)).toEqual([
        expect.stringContaining('data is in /root/etcd'),
      ])
      await expectDone(site.run('status'))
      await expectDone(site.run('snapshot save', 'found.db'))
      const refused = await site.run('adopt --convert', ...alone)
      expect([refused.code, problemText(refused)]).toEqual([3, expect.stringContaining('to /var/lib/etcd-main')])

      await hostOutput(host, 'systemctl stop etcd; mv /root/etcd /var/lib/etcd-main')
      await runEtcd(host, ['--data-dir /var/lib/etcd-main'])
      await expectDone(site.run('adopt --convert', ...alone))
      expect(await sockets(host)).toEqual(['127.0.0.1:2379', '127.0.0.1:2380'])
      await expectDone(site.run('plan --detailed-exitcode'))
    },
  )

  test(
    '3.3 still demands certificates, and a change of access needs its own option',
    { concurrent: false },
    async (context) => {
      const { address } = labHost(host)
      const flags = [
        '--data-dir /var/lib/etcd --enable-v2=false',
        `--listen-client-urls https://${address}:2379 --advertise-client-urls https://0.0.0.0:2379`,
        `--cert-file ${ssl}/etcd.crt --key-file ${ssl}/etcd.key --ca-file ${ssl}/ca.crt`,
      ]
      const site = await oneMember(context, host, labRelease['3.3'], flags, async () => {
        const ca = await newOpensslCa('/CN=found CA', 800)
        await installCertificates(host, ca, [address, 'localhost'])
      })
      const { run, answer } = await site.look()
      expect(answer?.obstacles, run.stdout).toEqual([])
      const refused = await site.runPlain('adopt --convert', ...alone)
      expect(refused.code, refused.stderr).toBe(3)
      expect(refused.stderr).toMatch(
        /advertised client URLs \(!\) +https:\/\/0\.0\.0\.0:2379 +https:[^]*no member was changed[^]*--allow-access-changes/,
      )
      await hostOutput(host, 'systemctl is-active etcd && test ! -e /etc/etcd-main')

      await expectDone(site.run('adopt --convert', ...alone, '--allow-access-changes'))
      expect(await sockets(host)).toEqual([`${address}:2379`, '127.0.0.1:2380'])
      const read = `ETCDCTL_API=3 etcdctl --endpoints https://${address}:2379 --cacert ${ssl}/ca.crt get a`
      expect((await onHost(host, read)).code).not.toBe(0)
      await hostOutput(host, `${read} --cert ${ssl}/etcd.crt --key ${ssl}/etcd.key`)
      expect(await environment(host)).toContain('ETCD_ENABLE_V2=false')
      await expectDone(site.run('status'))
    },
  )

  test(
    'without a download the running programs are copied, and a release replaces them later',
    { concurrent: false },
    async ({ onTestFinished }) => {
      const site = await unmanagedSite('guide', [host])
      onTestFinished(() => site.remove())
      const tuned = '/etc/systemd/system/etcd.service.d'
      await hostOutput(
        host,
        `mkdir ${tuned}; cat >${tuned}/tuned.conf`,
        '[Service]\nMemoryMax=1G\nEnvironment=GOGC=50\nLogsDirectory=etcd\nEnvironment=ETCD_LOG_OUTPUTS=/var/log/etcd/member.log\n',
      )
      for (const [name, text] of Object.entries(oddDropIns)) await hostOutput(host, `cat >'${tuned}/${name}'`, text)
      await hostOutput(host, 'systemctl daemon-reload; systemctl restart etcd')
      const { run, answer } = await site.look()
      expect(answer?.members[0]?.tuning).toEqual(['Environment=GOGC=50', 'Slice=etcd.slice', 'MemoryMax=1G'])
      for (const line of ['RequiresMountsFor=/var/lib', 'Wants=time-sync.target', 'Wants=nss-lookup.target'])
        expect(site.inventory()).toContain(line)
      expect(run.stdout + site.inventory()).not.toMatch(/sesame|ConditionPathIsMountPoint|Nice=/)
      const yes = ['--yes', '--allow-downtime']
      site.useBinaries({ file: 'missing.tar.gz' })
      expect((await site.run('adopt --convert', ...yes)).stdout).toMatch(/"error".*missing\.tar\.gz/)
      site.useBinaries()
      await expectDone(site.run('adopt --convert', ...yes))
      await expectDone(site.run('plan --detailed-exitcode'))
      await hostOutput(host, 'test -s /var/log/etcd-main/member.log')
      expect((await site.run('adopt --revert', 'nobody')).stdout).toContain(
        '--revert: the inventory has no node nobody',
      )
      expect(site.inventory()).toMatch(/binaries: \{\s*"?installed/)
      site.useBinaries({ file: (await oneRelease(answer?.members[0]?.version ?? '')).tarball })
      await expectDone(site.run('up', ...yes))
      await expectDone(site.run('status'))
      site.useBinaries({ installed: '/opt/etcd-main/bin' })
      await expectDone(site.run('down --yes'))
      await hostOutput(host, 'test -x /opt/etcd-main/bin/etcd')
    },
  )
})

describe('three members', { concurrent: true, timeout: 400_000 }, () => {
  test('a cluster of a role, with a dead member, converts with no difference', async ({ onTestFinished }) => {
    const hosts = ['node1', 'node2', 'node3'] as const
    const ca = await newOpensslCa('/CN=found CA', 800)
    const site = await unmanagedSite(role(ca), hosts)
    onTestFinished(() => site.remove())
    const before = await sockets('node1')
    await hostOutput('node3', 'systemctl disable --now etcd; rm -r /var/lib/etcd /etc/systemd/system/etcd.service')
    const places = hosts.map((host) => `${host}=${labHost(host).address}`).join(',')
    const { run, answer } = await site.look('--nodes', places)
    expect(answer?.differences, run.stdout).toEqual([])
    await expectDone(site.run('member replace', 'node3', '--yes'))
    expect(await environment('node3')).toContain('ETCD_QUOTA_BACKEND_BYTES=4294967296')

    await expectDone(site.run('adopt --convert', '--yes'))
    expect(await sockets('node1')).toEqual(before)
    expect(await environment('node1')).not.toContain('ETCD_CLIENT_CERT_AUTH')
    await hostOutput('node1', `cmp ${ssl}/etcd.crt /etc/etcd-main/tls/server.crt`)
    await hostOutput('node1', 'test "$(stat -c %U /var/lib/etcd)" = etcd')
    await expectSameClients()
    await expectDone(site.run('plan --detailed-exitcode'))

    await expectDone(site.run('rotate-certs', '--yes'))
    await expectDone(site.run('restart', '--on', 'node1', '--yes'))
    const peer = readCertificate(await hostOutput('node1', 'cat /etc/etcd-main/tls/peer.crt'))
    expect(peer).toMatchObject({ name: { cn: 'etcd-peer' }, ipAddresses: [] })
    await expectSameClients()
    await expectDone(site.run('status'))
  })
})

async function expectSameClients(): Promise<void> {
  const as = (name: string): string =>
    `etcdctl --endpoints https://node1.db.test:2379 --cacert ${ssl}/ca.crt --cert /root/${name}.crt --key /root/${name}.key put a b`
  await hostOutput('node1', as('app'))
  expect((await onHost('node1', as('revoked'))).code).not.toBe(0)
  await hostOutput('node1', 'etcdctl --endpoints http://127.0.0.1:2379 get a')
  await hostOutput('node1', 'etcdctl-etcd-main endpoint health && etcdctl-etcd-main snapshot save /root/now.db')
}

/** Has the habits of several Ansible roles at once. */
function role(ca: OpensslCa): UnmanagedKind {
  return {
    async build(hosts) {
      const client = (name: string) => ca.issue(name, { subject: `/CN=${name}`, usage: 'clientAuth', days: 400 })
      const [app, revoked] = [await client('app'), await client('revoked')]
      const list = await revocationList(ca, revoked.cert)
      const peers = hosts.map((host) => `${host}=https://${host}.db.test:2380`).join(',')
      const names = hosts.map((host) => `${labHost(host).address} ${host}.db.test`).join('\n')
      const started = hosts.map(async (host, index) => {
        const [{ address }, second] = [labHost(host), spareAddress(60 + index)]
        await installRelease(host, '3.5.30', '/usr/local/bin')
        await installCertificates(host, ca, [`${host}.db.test`])
        const clients = {
          'app.crt': app.cert,
          'app.key': app.key,
          'revoked.crt': revoked.cert,
          'revoked.key': revoked.key,
        }
        await copyFiles(
          host,
          Object.fromEntries(Object.entries(clients).map(([name, file]) => [`/root/${name}`, file])),
        )
        await copyFiles(host, { [`${ssl}/revoked.crl`]: list })
        const account = `useradd --system etcd; install -d -o etcd -g etcd -m 700 /var/lib/etcd; chown -R etcd: ${ssl}`
        await hostOutput(host, `cat >>/etc/hosts; ip addr add ${second}/32 dev eth0; ${account}`, `${names}\n`)
        const flags = [
          `--name ${host} --data-dir /var/lib/etcd --wal-dir= --quota-backend-bytes 4294967296 --initial-cluster ${peers}`,
          `--listen-peer-urls https://${address}:2380 --initial-advertise-peer-urls https://${host}.db.test:2380`,
          `--listen-client-urls https://${address}:2379,https://${second}:2379,http://127.0.0.1:2379`,
          `--advertise-client-urls https://${host}.db.test:2379 --client-crl-file ${ssl}/revoked.crl`,
          `--cert-file ${ssl}/etcd.crt --key-file ${ssl}/etcd.key --trusted-ca-file ${ssl}/ca.crt`,
          `--peer-cert-file ${ssl}/etcd.crt --peer-key-file ${ssl}/etcd.key --peer-trusted-ca-file ${ssl}/ca.crt`,
          '--peer-cert-allowed-cn etcd-peer',
        ]
        await runEtcd(host, flags, 'etcd')
      })
      await Promise.all(started)
      return { endpoints: [] }
    },
  }
}

async function oneMember(
  { onTestFinished }: TestContext,
  host: NodeName,
  version: string,
  flags: readonly string[],
  prepare?: () => Promise<void>,
): Promise<UnmanagedSite> {
  const build: UnmanagedKind['build'] = async () => {
    await installRelease(host, version, '/usr/local/bin')
    await prepare?.()
    await runEtcd(host, flags)
    return { endpoints: [] }
  }
  const site = await unmanagedSite({ build }, [host])
  onTestFinished(() => site.remove())
  return site
}

async function installCertificates(host: NodeName, ca: OpensslCa, names: readonly string[]): Promise<void> {
  const { cert, key } = await ca.issue(host, { subject: '/CN=etcd-peer', names, days: 400 })
  await copyFiles(host, { [`${ssl}/ca.crt`]: ca.cert, [`${ssl}/etcd.crt`]: cert })
  await copyFiles(
    host,
    { [`${ssl}/etcd.key`]: key, ...(['node1', 'node4'].includes(host) && { [`${ssl}/ca.key`]: ca.key }) },
    '600',
  )
}

async function revocationList(ca: OpensslCa, cert: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'found-crl-'))
  const [config, list] = [join(folder, 'ca.cnf'), join(folder, 'list.pem')]
  const { serial } = readCertificate(readFileSync(cert))
  const even = serial.padStart(serial.length + (serial.length % 2), '0')
  writeFileSync(join(folder, 'index'), `R\t491231000000Z\t250101000000Z\t${even}\tunknown\t/CN=revoked\n`)
  writeFileSync(config, `[ca]\ndefault_ca = own\n[own]\ndatabase = ${folder}/index\ndefault_md = sha256\n`)
  const signer = ['-cert', ca.cert, '-keyfile', ca.key]
  await mustRun('openssl', ['ca', '-config', config, '-gencrl', '-crldays', '30', ...signer, '-out', list])
  return list
}

/** Returns when the member is ready, which needs quorum. */
async function runEtcd(host: NodeName, flags: readonly string[], user = 'root'): Promise<void> {
  const service = `Type=notify\nUser=${user}\nExecStart=/usr/local/bin/etcd ${flags.join(' ')}\nRestart=on-failure`
  await writeFiles(host, {
    '/etc/systemd/system/etcd.service': `[Service]\n${service}\n[Install]\nWantedBy=multi-user.target`,
  })
  await startUnit(host, 'etcd')
  await hostOutput(host, 'systemctl start etcd')
}

async function sockets(host: NodeName): Promise<string[]> {
  const lines = await hostOutput(host, 'ss -Hltn')
  return (lines.match(/\S+:23(79|80)\b/g) ?? []).toSorted()
}

function environment(host: NodeName): Promise<string> {
  return hostOutput(host, `tr '\\0' '\\n' </proc/$(pgrep -x etcd)/environ`)
}
