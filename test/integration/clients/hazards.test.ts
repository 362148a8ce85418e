import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { members, startOn } from './programs.ts'

const long = { timeout: 300_000 }
const roles = { db: { readWrite: ['/service/'] } }
const db = { roles: ['db'], password: { env: 'DB_PASSWORD' } }
let site: Site

beforeAll(async () => {
  site = await newCluster(members, { backup: { every: '90d' }, auth: { roles, users: {} } })
  site.env['DB_PASSWORD'] = 'Pa55word-of-patroni'
})
afterAll(async () => {
  site.remove()
  await labReset(['node1'])
})

test('a change of users names the members of Patroni that keep their outdated tokens', long, async () => {
  const register = (version: string): Promise<string> =>
    hostOutput('node1', `etcdctl put /service/db/members/db1 '{"conn_url":"postgres://db1","version":"${version}"}'`)
  await register('3.2.0')
  site.edit({ auth: { roles, users: { db } } })
  expect(eventText(await expectEnd(site.run('up'), 0, /db/))).not.toContain('client-keeps-old-token')

  await register('3.0.2')
  expect(eventText(await expectEnd(site.run('up'), 0, /run-end/))).not.toContain('client-keeps-old-token')
  site.edit({ auth: { roles, users: { db, other: { roles: [] } } } })
  await expectEnd(site.run('up'), 0, /client-keeps-old-token.*\/service\/db\/members\/db1: 3\.0\.2/)
})

test('a new password is announced, and up exits with 4 while a client uses the old one', long, async () => {
  await hostOutput('node1', 'cp /opt/etcd/bin/etcdctl /var/tmp/app')
  const tls = '--cacert /etc/etcd-admin/ca.crt --cert /etc/etcd-admin/admin.crt --key /etc/etcd-admin/admin.key'
  const app = `ETCDCTL_USER=db:${site.env['DB_PASSWORD']} /var/tmp/app --endpoints https://${labHost('node2').address}:2379 ${tls}`
  await startOn('node1', 'app', `${app} watch /service/a & while :; do ${app} get /service/a & sleep 0.5; done`)
  onTestFinished(async () => void (await hostOutput('node1', 'systemctl stop app')))
  site.edit({ auth: { roles, users: { db, other: { roles: ['db'] } } } })
  await expectEnd(site.run('up'), 0, /client-keeps-old-token.*all clients with a password \(db\)/)

  site.env['DB_PASSWORD'] = 'Another-pa55word'
  expect((await site.run('plan')).stdout).toContain('the present password of db')
  await expectEnd(site.run(['up', '--yes']), 4, /client-at-risk.*the present password of db[^]*login-failing.* as db/)
})

test(
  'plan warns of kubeadm, and after its reset recover names a snapshot that is newer than the backups',
  long,
  async () => {
    await hostOutput('node1', 'ln -s /bin/true /usr/bin/kubeadm')
    await expectEnd(site.run('plan'), 0, /kubeadm-deletes-data/)

    await postponeTimer()
    await expectDone(site.run('backup now'))
    await hostOutput('node1', 'etcdctl put newer yes')
    await expectDone(site.run(['member replace', 'node3', '--yes']))
    await Promise.all(members.map((host) => hostOutput(host, 'systemctl stop etcd; rm -r /var/lib/etcd/*')))
    const asked = await expectEnd(site.run('recover'), 3, /newer-snapshot/)
    const file = /newer data of this cluster in (\S+\.db):/.exec(eventText(asked))?.[1] ?? ''
    await expectDone(site.run(['recover', '--from', file, '--yes']))
    expect(await hostOutput('node2', 'etcdctl get newer --print-value-only')).toBe('yes\n')
  },
)
