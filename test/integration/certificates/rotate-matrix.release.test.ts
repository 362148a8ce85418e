import { afterAll, describe, expect, onTestFinished, test } from 'vitest'

import { openPki } from '#pki/open.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labReset, nodes } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { loadClients, expectHealthy } from '../support/cluster.ts'
import { summaryOf, stoppedMembers, eventText } from '../support/run-events.ts'
import { differing, servedSerials, startTimes } from '../support/served-certificates.ts'
import { newSite } from '../support/site.ts'

/** The matrix and the fault trials rotate with the newest release. */
const versions = [labRelease['3.3'], '3.5.30']
const hosts = nodes.slice(0, 3)
const { skipped } = await prepareReleases()
const gaps: string[] = []

afterAll(() => console.log(gaps.join('\n')))

describe.each(versions)('etcd %s', (version) => {
  const missing = skipped.find((each) => each.version === version)

  test(
    'rotates the certificates, then the CA with both pauses, without a failed request or lost data',
    { timeout: 900_000 },
    async (context) => {
      // prettier-ignore
      if (missing !== undefined) context.skip(`etcd ${missing.version}: ${missing.reason}`)
      await labReset(hosts)
      const site = await newSite({ nodes: hosts, version })
      onTestFinished(site.remove)
      const fresh = await site.run('up')
      expect(fresh.code, eventText(fresh)).toBe(0)

      const clients = await loadClients(site)
      const [before, started] = [await servedSerials(hosts, clients.tls), await startTimes(hosts)]
      const recorder = await startRecorder(clients)
      onTestFinished(() => recorder.abandon())
      const leaves = await site.run('rotate-certs')
      expect(leaves.code, eventText(leaves)).toBe(0)
      expect(differing(before, await servedSerials(hosts, clients.tls))).toHaveLength(2 * hosts.length)
      expect(await startTimes(hosts)).toEqual(started)
      for (const options of [[], ['--continue'], ['--continue']]) {
        const run = await site.run(['rotate-certs', '--ca', ...options], { timeoutMs: 300_000 })
        expect(run.code, eventText(run)).toBe(0)
        expect(new Set(stoppedMembers(run)).size).toBe(stoppedMembers(run).length)
        recorder.use(await loadClients(site))
      }
      const report = await recorder.stop()
      expectUnharmed(report, { longestGapMs: 2000 + report.ownStallMs })
      gaps.push(`etcd ${version}: longest gap ${Math.round(report.longestGapMs)} ms`)

      const store = await openPki(site.pki, 'test')
      expect(store?.trusted).toEqual([2])
      const trusts = await hostOutput(hosts.at(-1) ?? 'node1', 'grep -c BEGIN /etc/etcd/tls/client-ca.crt')
      expect(trusts).toBe('1\n')
      await expectHealthy('node1')
      const up = await site.run('up')
      expect(up.code, eventText(up)).toBe(0)
      expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
    },
  )
})
