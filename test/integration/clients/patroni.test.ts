import { expect, onTestFinished, test } from 'vitest'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { storeOf } from '../support/store.ts'
import { installPackages, members, settingsFor } from './programs.ts'

const { address } = labHost('node4')
const withoutEtcd = `scope: db
name: db1
restapi: { listen: '${address}:8008', connect_address: '${address}:8008' }
bootstrap:
  dcs: { loop_wait: 2, ttl: 60, retry_timeout: 20 }
  initdb: [no-sync]
postgresql:
  listen: 127.0.0.1:5433
  connect_address: ${address}:5433
  data_dir: /var/lib/postgresql/db
  bin_dir: /usr/lib/postgresql/15/bin
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
`
const journal = (): Promise<string> => hostOutput('node4', 'journalctl -u patroni -o cat')
const patience = { timeout: 120_000, interval: 1000 }

test.runIf(debianMissing() === undefined)(
  'Patroni leads with the printed settings, and keeps its lead while the CA is replaced',
  { timeout: 900_000 },
  async () => {
    await labReset(['node4'])
    onTestFinished(async () => void (await labReset(['node4'])))
    await installPackages('node4', ['patroni', 'python3-etcd', 'postgresql-15'])
    const reloadWith = ['systemctl', 'try-reload-or-restart', 'patroni']
    const deliver = { to: [address], directory: '/etc/patroni/etcd', owner: 'postgres', reloadWith }
    const site = await newCluster(members, { tls: { clients: { patroni: { cn: 'patroni', deliver } } } })
    onTestFinished(() => site.remove())
    const settings = withoutEtcd + (await settingsFor(site, 'patroni'))
    await hostOutput(
      'node4',
      'cat >/etc/patroni/config.yml; systemctl daemon-reload; systemctl start patroni',
      settings,
    )
    await expect.poll(journal, patience).toContain('the leader with the lock')
    const pid = await hostOutput('node4', 'systemctl show patroni -p MainPID')

    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
    expect((await storeOf(site)).trusted).toEqual([2])
    const { length } = await journal()
    await expect.poll(async () => (await journal()).slice(length), patience).toContain('the leader with the lock')
    expect(await journal()).not.toMatch(/demot/i)
    expect(await hostOutput('node4', 'systemctl show patroni -p MainPID')).toBe(pid)
    expect(await hostOutput('node1', 'etcdctl get /service/db/leader --print-value-only')).toBe('db1\n')
  },
)
