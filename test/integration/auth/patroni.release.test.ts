import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { members, readSettingsFor } from '../clients/programs.ts'
import { loadClients } from '../support/cluster.ts'
import { followClients } from '../support/follow-clients.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectStillLeads, currentPatroni, installPatroni, startPatroni } from '../support/patroni.ts'
import { admittingAtPeerPort } from '../support/peer-port.ts'
import { expectDone } from '../support/run-events.ts'
import { openSiteStore, loadClientTls } from '../support/store.ts'
import { putByToken, fetchToken } from './clients.ts'

const password = 'Pa55word-of-patroni'
const reloadWith = ['systemctl', 'try-reload-or-restart', 'patroni']
const deliver = { to: [labHost('node4').address], directory: '/etc/patroni/etcd', owner: 'postgres', reloadWith }
const auth = {
  roles: { patroni: { readWrite: ['/service/'] } },
  users: { patroni: { roles: ['patroni'], password: { env: 'PATRONI_ETCD_PASSWORD' } } },
}

beforeAll(async () => {
  await labReset(['node4'])
  await installPatroni('node4', currentPatroni)
}, 900_000)
afterAll(() => labReset(['node4']))

test.each([labRelease['3.4'], newestRelease])(
  'with etcd %s, Patroni keeps its primary through auth enable, restart, a new CA and a replaced member',
  { timeout: 900_000 },
  async (version) => {
    await hostOutput('node4', 'systemctl stop patroni; rm -rf /var/lib/postgresql/db /etc/patroni/etcd')
    const site = await newCluster(members, { version, tls: { clients: { patroni: { cn: false, deliver } } } })
    onTestFinished(() => site.remove())
    site.edit({ auth })
    site.env['PATRONI_ETCD_PASSWORD'] = password
    await startPatroni('node4', (await readSettingsFor(site, 'patroni')).replace('PASSWORD', password))
    const primary = (): Promise<string> =>
      hostOutput('node4', 'head -n 1 /var/lib/postgresql/db/postmaster.pid; systemctl show patroni -p MainPID')
    const before = await primary()
    const recorder = await startRecorder({ ...(await loadClients(site)), writers: 1 })
    const stopFollowing = followClients(recorder, () => loadClients(site))
    onTestFinished(() => stopFollowing().then(() => recorder.abandon()))

    for (const command of [
      ['auth enable'],
      ['restart'],
      ['rotate-certs', '--ca', '--no-snapshot'],
      ['member replace', 'node2', '--no-snapshot'],
    ]) {
      await expectDone(site.run([...command, '--yes'], { timeoutMs: 400_000 }))
      await expectStillLeads('node4')
    }
    await stopFollowing()
    expectUnharmed(await recorder.stop())
    expect((await openSiteStore(site)).trusted).toEqual([2])
    expect(await primary()).toBe(before)
    expect(await hostOutput('node2', 'etcdctl get /service/db/leader --print-value-only')).toBe('db1\n')
    const tls = await loadClientTls(site, 'patroni')
    const token = await fetchToken('node2', tls, 'patroni', password)
    expect(await putByToken('node1', tls, token, '/registry/x')).toContain('permission denied')
    expect(await admittingAtPeerPort(members, tls)).toEqual([])
  },
)
