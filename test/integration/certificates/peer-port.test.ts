import { afterAll, describe, expect, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { loadClients } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { admittingAtPeerPort } from '../support/peer-port.ts'
import { eventText, expectDone, notesOf, stoppedMembers, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const tls = { clients: { app: { cn: 'app' } } }

// 3.4.23 has only TLS 1.2, in which a rejected client does not see the member's certificate.
describe.each(cases([labRelease['3.4']], ['3.5.30', usualRelease, newestRelease]))(
  'a running cluster of %s',
  { timeout: 400_000 },
  (version) => {
    let site: Site

    afterAll(() => site.remove())

    test('admits clients at the peer port until tls isolate-peers, which needs no downtime', async () => {
      site = await newCluster(hosts, { version, tls })
      const app = await loadClientTls(site, 'app')
      expect(await admittingAtPeerPort(hosts, app)).toEqual(hosts)
      const recorder = await startRecorder({ ...(await loadClients(site)), writers: 2 })
      const run = await site.run('tls isolate-peers')
      const report = await recorder.stop()
      expect(run.code, eventText(run)).toBe(0)
      expectUnharmed(report)
      expect(stoppedMembers(run).toSorted()).toEqual(hosts)
      expect(notesOf(run)).toContain('the peer port of node1, node2, node3 rejects')
      expect(eventText(run)).not.toContain('could not check')
      for (const client of [app, await loadClientTls(site, 'admin')])
        expect(await admittingAtPeerPort(hosts, client)).toEqual([])
    })

    test('stays so, also with new certificates', async () => {
      for (const command of ['tls isolate-peers', 'up']) expect(summaryOf(await site.run(command)).changed).toEqual([])
      await expectDone(site.run('rotate-certs'))
      await expectDone(site.run('status'))
      expect(await admittingAtPeerPort(hosts, await loadClientTls(site, 'app'))).toEqual([])
    })
  },
)

if (!isReleaseRun)
  test('a new cluster with auth admits only members from the start', async () => {
    const site = await newCluster(['node1'], { tls, auth: { roles: { app: {} }, users: { app: { roles: ['app'] } } } })
    try {
      expect(await admittingAtPeerPort(['node1'], await loadClientTls(site, 'app'))).toEqual([])
      const status = await site.run('status')
      expect(status.code, status.stdout).toBe(0)
      expect(status.stdout).not.toContain('peer-port-open')
    } finally {
      site.remove()
    }
  })
