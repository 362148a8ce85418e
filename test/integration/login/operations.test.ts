import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { hideHosts } from '../support/lost-hosts.ts'
import { eventsOf } from '../support/run-events.ts'
import { newSite, fetchTarball, type Site } from '../support/site.ts'
import { isReleaseRun } from '../support/tier.ts'
import { untilHealthy } from '../support/until-healthy.ts'
import { auth, expectNoLoans, firstPassword, runWith } from './passwords.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const yes = ['--yes', '--no-snapshot']

describe('a cluster whose hosts alone know the password of root', { timeout: 600_000 }, () => {
  let site: Site
  const run = (...command: string[]) => runWith(site, undefined, command)

  beforeAll(async () => {
    await labReset(hosts)
    site = await newSite({ nodes: hosts, tls: { mode: 'off' }, auth })
    await runWith(site, firstPassword, ['up'])
    await hostOutput('node1', 'etcdctl put kept yes')
    expect((await onHost('node1', 'LOGIN=never etcdctl get kept')).stderr).toContain('user name is empty')
  })
  afterAll(() => site.remove())

  test('gives it to the reinstalled host of a member', async () => {
    await labReset(['node3'])
    await run('member replace', 'node3', ...yes)
    expect(await hostOutput('node3', 'etcdctl get kept --print-value-only')).toBe('yes\n')
    await run('status', '--deep')
    await expectNoLoans(hosts)
  })

  if (isReleaseRun)
    test('gets another release and another address', async () => {
      site.edit({ binaries: { file: await fetchTarball(labRelease['3.7']) } })
      await run('upgrade', labRelease['3.7'], '--yes')
      await setAddresses('node2', [labHost('node2').address, otherAddress('node2')])
      await run('change-ip', 'node2', otherAddress('node2'), ...yes)
    })

  test('is recovered from one survivor, although no login works without quorum', async () => {
    const lost: NodeName[] = ['node2', 'node3']
    await hideHosts(lost)
    await Promise.all(lost.map((host) => hostOutput(host, 'pkill -KILL -x etcd; systemctl stop etcd')))
    // The metrics need no login, and the hosts have no curl.
    const metrics = `bash -c 'exec 3<>/dev/tcp/127.0.0.1/2379; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3'`
    await untilHealthy(async () => (await hostOutput('node1', metrics)).includes('\netcd_server_has_leader 0\n'))
    await run('recover', '--gone', lost.join(','), '--yes')
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
    await run('status')
  })

  test('loses the password once its certificate is the login', async () => {
    await run('tls enable', '--no-pause', '--allow-downtime', ...yes)
    expect(await hostOutput('node1', 'ls /etc; etcdctl get kept --print-value-only')).toMatch(
      /^(?![^]*etcd-login)[^]*yes\n$/,
    )
  })
})

test('a member that is replaced in the pause of tls enable gets the password', { timeout: 600_000 }, async () => {
  await labReset(hosts)
  const site = await newSite({ nodes: hosts, tls: { mode: 'off' }, auth })
  onTestFinished(() => site.remove())
  await runWith(site, firstPassword, ['up'])
  await hostOutput('node1', 'etcdctl put kept yes')
  expect(eventsOf(await runWith(site, undefined, ['tls enable', ...yes]), 'pause')).toHaveLength(1)
  // node1 promotes the new member, and must find the leader for that.
  const endpoints = hosts.map((host) => `https://${labHost(host).address}:2379`).join(',')
  const node2 = "$(etcdctl member list | sed -n 's/, started, node2,.*//p')"
  await hostOutput('node1', `etcdctl --endpoints ${endpoints} move-leader ${node2}`)
  await labReset(['node3'])
  await runWith(site, undefined, ['member replace', 'node3', ...yes])
  expect(await hostOutput('node3', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  // The last stage removes the password while the members still serve http.
  await site.run(['tls enable', '--continue'], { killAfter: '"change-end".*"node1".*remove the password of root' })
  await hostOutput('node1', '! test -e /etc/etcd-login && etcdctl get kept && systemctl stop etcd')
  await runWith(site, undefined, ['start'])
  await runWith(site, undefined, ['tls enable', '--continue'])
  await runWith(site, undefined, ['status'])
})
