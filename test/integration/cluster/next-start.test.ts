import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { newestRelease } from '../../lab/releases/versions.ts'
import { processesOf } from '../support/dependent-units.ts'
import { harmfulChanges, repairsIn } from '../support/host-changes.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, expectOutcome, stoppedMembers } from '../support/run-events.ts'
import { fetchTarball, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const onAll = (script: string) => Promise.all(hosts.map((host) => hostOutput(host, script)))
const members = () => Promise.all(hosts.map((host) => processesOf(host, ['etcd'])))

describe('hosts that somebody has changed under running members', { timeout: 300_000 }, () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts)
  })

  afterAll(() => site.remove())

  /** Runs a suggested command, whose options must come before its `--`. */
  const follow = ([name = '', ...args]: string[]) =>
    expectDone(
      name === 'member' ? site.run([`member ${args[0]}`, '--yes', ...args.slice(1)]) : site.run([name, ...args]),
    )

  test.each(harmfulChanges)('$name: status says so, no member stops, and the repair loses nothing', async (change) => {
    await onAll(change.script)
    const key = `'${change.name}'`
    await hostOutput('node1', `etcdctl put ${key} kept`)
    const before = await members()

    const status = await site.run('status')
    expect(status.stdout).toMatch(change.finding)
    expect(status.code, status.stdout).toBe(4)
    const refusals = [await site.run('restart')]
    for (const args of [['stop'], ['exec', '--rolling', '--', 'true']]) refusals.push(await site.run(args))
    for (const refused of refusals) {
      expect(refused.code, eventText(refused)).toBe(3)
      expect(repairsIn(refused, change), eventText(refused)).not.toEqual([])
    }
    expect(await members()).toEqual(before)

    // A refusal may name only the first host.
    for (let round = 0; round < hosts.length; round++) {
      const repairs = repairsIn(round === 0 ? (refusals[0] ?? status) : await site.run('status'), change)
      for (const args of repairs) await follow(args)
      if (repairs.length === 0) break
    }
    if (change.cleanUp !== undefined) await onAll(change.cleanUp)
    await expectDone(site.run(['restart', '--on', 'node2']))
    await expectDone(site.run('status'))
    expect(await onAll(`etcdctl get ${key} --consistency=s --print-value-only`)).toEqual(hosts.map(() => 'kept\n'))
  })

  test.each(['[Service]\\nEnvironmentFile=/etc/default/site', '[Unit]\\nRequires=vpn.service'])(
    'a drop-in requires what the host lacks: %s',
    async (text) => {
      const folder = '/etc/systemd/system/etcd.service.d'
      await hostOutput('node3', `mkdir ${folder}; printf '${text}\\n' >${folder}/site.conf; systemctl daemon-reload`)
      expect((await site.run('status')).code).toBe(4)
      const refused = await site.run(['restart', '--on', 'node3'])
      await hostOutput('node3', `rm -r ${folder}; systemctl daemon-reload`)
      expectOutcome(refused, 3, [coded('next-start-fails', text.replace(/.*=/, ''))])
    },
  )

  test('an invalid setting from an edit by hand stops no member, and up repairs it', async () => {
    await hostOutput('node3', 'echo ETCD_MAX_TXN_OPS=many >>/etc/etcd/etcd.env')
    const before = await members()
    expectOutcome(await site.run(['restart', '--on', 'node3']), 3, [coded('next-start-fails', 'ETCD_MAX_TXN_OPS')])
    await expectDone(site.run('up'))
    expect(await members()).toEqual(before)
    await expectDone(site.run('status'))
  })

  test('a stopped member without its account gets it from the advised command', async () => {
    await hostOutput('node3', 'systemctl stop etcd; userdel etcd')
    const refused = await site.run('start')
    expect(refused.code, eventText(refused)).toBe(3)
    for (const run of [refused, await site.run('status')]) expect(run.stdout).toContain('etcd-deploy up --on node3')
    await expectDone(site.run(['up', '--on', 'node3']))
  })

  test('no consent lets a member stop whose data is hidden', async () => {
    await hostOutput('node3', 'cp -a /var/lib/etcd /var/ssd; mount --bind /var/ssd /var/lib/etcd')
    expectOutcome(await site.run(['stop', '--allow-downtime', '--yes']), 3, [coded('data-replaced')])
    await hostOutput('node3', 'umount /var/lib/etcd')
  })

  test('with new IDs, certificates are still renewed, and up starts a stopped member before it restarts the others', async () => {
    await onAll('groupmod -g 2500 etcd')
    await expectDone(site.run('rotate-certs'))
    await hostOutput('node1', 'systemctl stop etcd')
    const plan = await site.run('plan')
    expect(plan.stdout.match(/its group now has the ID 2500/g)).toHaveLength(2)
    const up = await site.run('up')
    expect(stoppedMembers(up).toSorted(), eventText(up)).toEqual(['node2', 'node3'])
    await expectDone(site.run('status'))
  })

  test('an interrupted upgrade repairs new IDs itself', async () => {
    site.edit({ version: newestRelease, binaries: { file: await fetchTarball(newestRelease) } })
    const upgrade = ['upgrade', '--yes', '--no-snapshot']
    await site.run(upgrade, { killAfter: '"change-end".*"push etcd' })
    await onAll('groupmod -g 2600 etcd')
    await expectDone(site.run(upgrade))
    await expectDone(site.run('status'))
  })

  test('a further group of the unit counts', async () => {
    await hostOutput(
      'node1',
      `groupadd programs; chgrp programs /opt; chmod 750 /opt; mkdir /etc/systemd/system/etcd.service.d
       printf '[Service]\\nSupplementaryGroups=programs\\n' >/etc/systemd/system/etcd.service.d/groups.conf; systemctl daemon-reload`,
    )
    await expectDone(site.run(['restart', '--on', 'node1']))
    await expectDone(site.run('status'))
  })

  test('permissions go to one running member first, and are restored if they lock it out', async () => {
    await onAll('chmod 755 /etc/etcd/tls; chmod 644 /etc/etcd/tls/client.crl')
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
    expect(eventsOf(up, 'wave').map(({ changes }) => changes.length)).toEqual([1, 1, 1, 1, 1, 1])

    // In the place of a policy of SELinux: the usual permissions give the directory to a group that etcd lacks.
    await onAll(`chmod 755 /etc/etcd/tls
      printf '#!/bin/sh\\n/usr/bin/install "$@" && chgrp root /etc/etcd/tls\\n' >/usr/local/sbin/install; chmod 755 /usr/local/sbin/install`)
    const failed = await site.run('up')
    expectOutcome(failed, 1, [coded('permissions-rejected')])
    expect(eventsOf(failed, 'change-begin')).toHaveLength(1)
    expect(await onAll('etcdctl put k v; stat -c "%a %G" /etc/etcd/tls')).toEqual(hosts.map(() => 'OK\n755 etcd\n'))
  })
})
