import { once } from 'node:events'
import { appendFileSync, copyFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, labHost, spareAddress, stateFiles, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, expectProblem, problemsOf, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { follow, statusOf, untilStatusIsGreen } from './advice.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const floating = spareAddress(71)

describe('each message names the real cause, and its advice works', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts)
    await hostOutput('node1', 'etcdctl put kept 1')
  })
  afterAll(() => site.remove())

  test('with a full /run', async () => {
    // The limit keeps this from filling the memory of the machine.
    await hostOutput('node2', 'mount -o remount,size=32M /run && { head -c 40M /dev/zero >/run/filler || :; }')
    const status = await statusOf(site)
    expect(status, status.text).toMatchObject({
      exitCode: 4,
      warnings: [{ ...coded('disk-full', '/run'), host: 'node2' }],
    })
    expect((await follow(site, status.text, 'df')).stdout).toMatch(/\/run +0 /)
    const renewal = await site.run(['rotate-certs', '--yes'])
    expectProblem(renewal, { code: 'disk-full', message: expect.stringMatching(/lock .* is full/), host: 'node2' })
    expect(renewal.stdout).not.toContain('memory')
    expect((await follow(site, renewal.stdout, 'du ')).stdout).toMatch(/32M\s+\/run/)
    await hostOutput('node2', 'rm /run/filler')
    await expectDone(site.run(['rotate-certs', '--yes']))
    await untilStatusIsGreen(site)
  })

  test('without free file descriptors', async () => {
    await hostOutput(
      'node2',
      `pid=$(systemctl show etcd -p MainPID --value)
      setpriv --reuid etcd --regid etcd --clear-groups prlimit --pid $pid --nofile=8:`,
    )
    const status = await statusOf(site)
    expect(status.of('node2')?.trouble, status.text).toContain('all of its 8 file descriptors')
    expect(status.text).not.toMatch(/MTU|peer port|reach its peers/)
    await expectDone(follow(site, status.text, 'restart --on node2'))
    await untilStatusIsGreen(site)
  })

  test('after rm -rf /var/lib/etcd*, which also deletes our markers', { timeout: 300_000 }, async () => {
    await hostOutput('node3', 'systemctl stop etcd; rm -rf /var/lib/etcd*; systemctl start --no-block etcd; sleep 1')
    const status = await statusOf(site)
    expect(status.of('node3')?.trouble, status.text).toContain('its data is gone')
    expect(status.text).not.toContain('create it')
    await hostOutput('node3', 'install -d -o etcd -g etcd /var/lib/etcd; ! timeout 10 systemctl restart etcd')
    expect(await hostOutput('node3', 'ls -A /var/lib/etcd')).toBe('')
    expectProblem(await site.run('up'), coded('data-missing'))
    await expectDone(follow(site, status.text, 'member replace node3', ['--yes']))
    expect(await hostOutput('node3', 'etcdctl get kept --consistency=s --print-value-only')).toBe('1\n')
    await untilStatusIsGreen(site)
  })

  test('under a rate limit for SSH', async () => {
    // `ufw limit` rejects in the same way. This kernel need not have its module `recent`.
    const rule = 'INPUT -p tcp --dport 22 --syn -j REJECT'
    await hostOutput('node1', `iptables -I ${rule}`)
    const up = await site.run('up').finally(() => hostOutput('node1', `iptables -D ${rule}`))
    expectProblem(up, { code: 'ssh-refused', message: expect.stringContaining('rate limit'), host: 'node1' })
    expect(problemsOf(up)[0]?.next?.[0]).toContain('wait 30 s')
    expect(up.stdout).not.toContain('nothing listens')
    await expectDone(site.run('up'))
  })

  test('if a floating address has moved to the host of another member', { timeout: 300_000 }, async () => {
    const own = labHost('node1').address
    const knownHosts = join(site.folder, 'known_hosts')
    copyFileSync(stateFiles.knownHosts, knownHosts)
    // Users list the keys of all hosts that may have the address.
    for (const host of ['node1', 'node2'] as const)
      appendFileSync(knownHosts, `${floating} ${await hostOutput(host, 'cat /etc/ssh/ssh_host_ed25519_key.pub')}`)
    const nodes = (node1: Site['inventory']['nodes'][string]) => ({ ...site.inventory.nodes, node1 })
    site.edit({ ssh: { ...site.inventory.ssh, knownHosts } })
    await hostOutput('node1', `ip address add ${floating}/32 dev eth0`)
    await expectDone(site.run(['change-ip', 'node1', floating, '--yes']))
    await hostOutput('node1', `ip address del ${floating}/32 dev eth0`)
    await hostOutput('node2', `ip address add ${floating}/32 dev eth0`)
    // The controller remembers the previous hardware address for some seconds.
    await expect.poll(() => sshAnswersAt(floating), { timeout: 90_000 }).toBe(true)
    const refused = await site.run(['change-ip', 'node1', own, '--yes'])
    expectProblem(refused, coded('host-of-another', floating, 'node2', 'node1'))
    expect(problemText(refused)).toContain(`set ssh: { host: '${own}' } for node1`)
    site.edit({ nodes: nodes({ address: floating, ssh: { host: own } }) })
    await expectDone(site.run(['change-ip', 'node1', own, '--yes']))
    await untilStatusIsGreen(site)
  })
})

async function sshAnswersAt(host: string): Promise<boolean> {
  const socket = connect({ host, port: 22, signal: AbortSignal.timeout(2000) })
  const hasAnswered = await once(socket, 'data').then(
    () => true,
    () => false,
  )
  socket.destroy()
  return hasAnswered
}
