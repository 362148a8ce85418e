import { expect, onTestFinished, test } from 'vitest'

import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectStillLeads, installPatroni, startPatroni } from '../support/patroni.ts'
import { expectDone } from '../support/run-events.ts'
import { storeOf } from '../support/store.ts'
import { members, settingsFor } from './programs.ts'

const { address } = labHost('node4')

test.runIf(debianMissing() === undefined)(
  'Patroni leads with the printed settings, and keeps its lead while the CA is replaced',
  { timeout: 900_000 },
  async () => {
    await labReset(['node4'])
    onTestFinished(async () => void (await labReset(['node4'])))
    await installPatroni('node4')
    const reloadWith = ['systemctl', 'try-reload-or-restart', 'patroni']
    const deliver = { to: [address], directory: '/etc/patroni/etcd', owner: 'postgres', reloadWith }
    const site = await newCluster(members, { tls: { clients: { patroni: { cn: 'patroni', deliver } } } })
    onTestFinished(() => site.remove())
    await startPatroni('node4', await settingsFor(site, 'patroni'))
    const pid = await hostOutput('node4', 'systemctl show patroni -p MainPID')

    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot']))
    expect((await storeOf(site)).trusted).toEqual([2])
    await expectStillLeads('node4')
    expect(await hostOutput('node4', 'systemctl show patroni -p MainPID')).toBe(pid)
    expect(await hostOutput('node1', 'etcdctl get /service/db/leader --print-value-only')).toBe('db1\n')
  },
)
