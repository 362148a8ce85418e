import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { copyFiles, writeFiles } from '../../found/on-hosts.ts'
import { newOpensslCa, type OpensslCa } from '../../found/openssl-ca.ts'
import { hostOutput, labHost, stateFiles } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { expectDone } from '../support/run-events.ts'
import { siteOf, type UnmanagedSite } from './found-site.ts'
import { handMadeVersion, prepareHosts, runUnit, singleMemberFlags, untilSucceeds } from './hand-made.ts'

const host = 'node1'

describe('adopt ADDRESS', { timeout: 200_000 }, () => {
  let site: UnmanagedSite
  let ca: OpensslCa
  let snapshots = 0
  const secure = `/usr/local/bin/etcd ${singleMemberFlags(host, 'https')}`
  const plain = `/usr/local/bin/etcd ${singleMemberFlags(host)}`
  const start = (command: string) => runUnit(host, 'etcd', { service: `Type=notify\nUser=etcd\nExecStart=${command}` })

  async function look(...flags: string[]) {
    const { run, answer } = await site.look(...flags)
    if (answer === undefined) throw new Error(run.stdout + run.stderr)
    return answer
  }

  async function expectUsable(): Promise<void> {
    await expectDone(site.run('status'))
    await expectDone(site.run('snapshot save', `${(snapshots += 1)}.db`))
  }

  beforeAll(async () => {
    await prepareHosts([host])
    site = siteOf({ endpoints: [] }, [host])
    ca = await newOpensslCa('/CN=ca', 800)
  }, 200_000)

  afterAll(() => site.remove())

  test('works with auto-tls, and names the steps to a conversion', async () => {
    await start(`${secure} --auto-tls`)
    const { obstacles, needs } = await look()
    expect(needs).toEqual([])
    expect(obstacles.map(({ next }) => next).join()).toContain('replace auto-tls by cert-file')
    await expectUsable()
  })

  test('names the client certificate that it lacks, and works once the host has it', async () => {
    const server = await ca.issue('server', {
      subject: '/CN=s',
      names: [labHost(host).address, '127.0.0.1'],
      usage: 'serverAuth',
      days: 400,
    })
    await copyFiles(host, {
      '/etc/tls/ca.crt': ca.cert,
      '/etc/tls/server.crt': server.cert,
      '/etc/tls/server.key': server.key,
    })
    await start(
      `${secure} --client-cert-auth --trusted-ca-file /etc/tls/ca.crt --cert-file /etc/tls/server.crt --key-file /etc/tls/server.key`,
    )
    const { needs, members, clusterId } = await look()
    expect(needs?.[0]?.next).toContain('into /etc/tls on the host, as client.crt and client.key')
    const client = await ca.issue('client', { subject: '/CN=c', usage: 'clientAuth', days: 400 })
    await copyFiles(host, { '/etc/tls/client.crt': client.cert, '/etc/tls/client.key': client.key })
    await expectUsable()
    expect(await look()).toMatchObject({ clusterId, members: [{ id: members[0]?.id }], needs: [] })
  })

  test('names the password that it lacks', async () => {
    await start(plain)
    await hostOutput(host, 'etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable')
    const answer = await look()
    await hostOutput(host, 'etcdctl --user root:secret auth disable')
    expect(answer.auth).toBe(true)
    expect(answer.needs?.[0]?.message).toContain("the password of etcd's user root")
  })

  test('works if root may not read the process', async () => {
    const dropIn = '/etc/systemd/system/ssh.service.d/limited.conf'
    await writeFiles(host, { [dropIn]: '[Service]\nCapabilityBoundingSet=~CAP_SYS_PTRACE' })
    await hostOutput(host, 'systemctl daemon-reload; systemctl restart ssh')
    const { obstacles, members } = await look()
    expect(members).toMatchObject([{ version: handMadeVersion, data: '/var/lib/etcd' }])
    expect(obstacles.map(({ next }) => next)).toContainEqual(expect.stringContaining('CAP_SYS_PTRACE'))
    await expectUsable()
    await hostOutput(host, `rm ${dropIn}; systemctl daemon-reload; systemctl restart ssh`)
  })

  test('finds a program with another name, and not a proxy beside it', async () => {
    await hostOutput(host, 'cp /usr/local/bin/etcd /usr/local/bin/milvus-etcd')
    await start(`/usr/local/bin/milvus-etcd ${singleMemberFlags(host)}`)
    await runUnit(host, 'proxy', { service: 'ExecStart=/usr/local/bin/etcd gateway start --endpoints 127.0.0.1:2379' })
    expect(await look()).toMatchObject({ members: [{ version: handMadeVersion }], obstacles: [] })
    await expectUsable()
  })

  test('reads limits and stop commands of the unit, and needs only one of the given hosts', async () => {
    const lines =
      '  MemoryMax = 2G\nNice=5\nOOMScoreAdjust=-999\nLimitNOFILE=4096\nLimitNOFILE=65536\nExecStop=/bin/sh -c "kill $MAINPID"\nExecStopPost=/bin/rm -f /run/any'
    const dropIn = '/etc/systemd/system/etcd.service.d/more.conf'
    await writeFiles(host, { [dropIn]: `[Unit]\nOnFailure=alert.service\n[Service]\n${lines}` })
    await hostOutput(host, 'systemctl daemon-reload')
    const { members, obstacles } = await look(labHost('node4').address)
    const printed = await site.runPlain(
      'adopt',
      labHost(host).address,
      '--ssh-key',
      stateFiles.key,
      '--out',
      'plain.ts',
    )
    await hostOutput(host, `rm ${dropIn}; systemctl daemon-reload`)
    expect(members[0]?.tuning).toEqual(['MemoryMax=2G', 'Nice=5', 'OOMScoreAdjust=-999'])
    expect(printed.stderr).toContain('the new unit will not run OnFailure=alert.service')
    expect(obstacles.map(({ message }) => message)).toEqual([
      expect.stringContaining('runs ExecStopPost=/bin/rm, which'),
    ])
  })

  test('advises --binaries for a host without etcdctl, and writes that source into the inventory', async () => {
    await hostOutput(host, 'mv /usr/local/bin/etcdctl /root/; mount -o remount,noexec /run')
    expect((await look()).needs?.[0]?.next).toContain('--binaries')
    expect((await site.look('--binaries', 'missing.tar.gz')).run.code).toBe(2)
    const { tarball } = await oneRelease(handMadeVersion)
    expect(await look('--binaries', tarball)).toMatchObject({ needs: [], obstacles: [] })
    expect(site.inventory()).toContain(tarball)
    await expectUsable()
  })

  test('the member is converted, and a new unit file of the previous tool starts no second etcd', async () => {
    await expectDone(site.run('adopt --convert --yes --allow-downtime'))
    expect(await hostOutput(host, 'readlink /etc/systemd/system/etcd.service')).toContain('/dev/null')
    await start(`/usr/local/bin/milvus-etcd ${singleMemberFlags(host)}`)
    await hostOutput(host, '[ "$(systemctl is-active etcd)" = inactive ]')
    await hostOutput(host, 'mv /usr/local/bin/milvus-etcd /root/')
    expect((await site.run('adopt --revert solo --yes --allow-downtime')).stdout).toContain('milvus-etcd is missing')
    await hostOutput(host, 'mv /root/milvus-etcd /usr/local/bin/')
    await expectDone(site.run('adopt --revert solo --yes --allow-downtime'))
    await hostOutput(host, 'systemctl is-active etcd && systemctl is-enabled etcd')
  })

  test('works without quorum', async () => {
    await hostOutput(host, 'mv /root/etcdctl /usr/local/bin/')
    await hostOutput(host, `etcdctl member add second --peer-urls http://${labHost('node2').address}:2380`)
    await untilSucceeds(host, '! etcdctl get key --command-timeout=1s')
    expect((await look()).members).toContainEqual(expect.objectContaining({ name: 'solo', version: handMadeVersion }))
    expect((await site.run('snapshot save', 'last.db')).stdout).toContain('"mayLackWrites":true')
  })
})
