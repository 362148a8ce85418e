import { setTimeout as sleep } from 'node:timers/promises'

import { afterEach, expect, test } from 'vitest'

import { etcdApi } from '../../instruments/etcd-api.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { startLoopbackCluster } from '../../instruments/loopback-cluster.ts'
import type { LoopbackCluster } from '../../instruments/loopback-cluster.ts'
import { reportLine, startRecorder } from '../../instruments/recorder.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const { ready } = await prepareReleases()
const tarballOf = (wanted: string): string => ready.find(({ version }) => version === wanted)?.tarball ?? ''
/** The oldest release, the newest and one between cover each generation of etcd's server. */
const kinds = cases(
  [
    [usualRelease, 'off'],
    [usualRelease, 'mutual with auth'],
  ],
  [labRelease['3.3'], '3.5.30', newestRelease].filter(tarballOf).map((version) => [version, 'mutual']),
)

let cluster: LoopbackCluster | undefined
afterEach(() => cluster?.end())

test.each(kinds)(
  'etcd %s with TLS %s: members that are killed and started again lose no data',
  async (version, mode) => {
    cluster = await startLoopbackCluster(tarballOf(version), { mutualTls: mode !== 'off' })
    const { endpoints, tls } = cluster
    const recorder = await startRecorder({ endpoints, ...(tls ? { tls } : {}) })
    if (mode === 'mutual with auth') {
      // On a terminal etcd requires --no-password here. The client certificate with this name identifies the user.
      await cluster.etcdctl(['user', 'add', 'root:unused'])
      await cluster.etcdctl(['user', 'grant-role', 'root', 'root'])
      await cluster.etcdctl(['auth', 'enable'])
    }
    await sleep(500)
    // One of the killed members is the leader.
    for (const { name, url } of endpoints) {
      await cluster.kill(name)
      await sleep(600)
      cluster.start(name)
      await untilAnswers(url, tls)
      await sleep(300)
    }
    const report = await recorder.stop()
    expectUnharmed(report)
    expect(report.hash?.members).toEqual(['node1', 'node2', 'node3'])
    // Each reader keeps its member while that is down, so its reads fail. An election also causes a gap.
    expect(report.failedReads).toBeGreaterThan(0)
    expect(report.longestGapMs).toBeGreaterThan(100)
  },
)

if (!isReleaseRun)
  test('the recorder detects the loss if two of three members start again without their data', async () => {
    cluster = await startLoopbackCluster(tarballOf(usualRelease))
    const { endpoints, kill, wipe, start } = cluster
    const recorder = await startRecorder({ endpoints })
    await sleep(500)
    await Promise.all(endpoints.map(({ name }) => kill(name)))
    // The same token results in the same cluster and member IDs, so etcd itself notices nothing.
    for (const name of ['node1', 'node2']) {
      wipe(name)
      start(name)
    }
    await untilAnswers(endpoints[0]?.url ?? '')
    await sleep(500)
    const report = await recorder.stop({ members: ['node1', 'node2'] })
    console.log(reportLine(report))
    expect(report.lost).toBeGreaterThan(0)
    expect(report.wentBack).toBeGreaterThan(0)
    expect(() => expectUnharmed(report)).toThrow(/lost: .*: node1 has nothing, node2 has nothing/)
  })

async function untilAnswers(url: string, tls?: Tls): Promise<void> {
  const api = etcdApi(url, tls)
  while ((await api.range('any', {}, 1000).catch(() => undefined)) === undefined) await sleep(100)
  api.close()
}
