import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdApi } from '../test/instruments/etcd-api.ts'
import { clientsOf } from '../test/integration/support/cluster.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { eventsOf, eventText, expectDone } from '../test/integration/support/run-events.ts'
import { hostOutput, type NodeName } from '../test/lab/lab.ts'
import { markdownTable } from './markdown-table.ts'
import { median, quantile } from './median.ts'

/**
 * Measures the journal at 300 writes a second, and its replay: `node bench/journal.ts [ROUNDS]`, with a running lab of three hosts. A round is
 * a minute without the journal and a minute with it, in which the hosts take turns as under their timers. Each run saves a minute of writes.
 */
const rounds = Number(process.argv[2] ?? 3)
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const [perSecond, intervalMs] = [300, 60_000]

const site = await newCluster(hosts, { backup: { every: '90d', journal: '1m' } })
await onAll('systemctl stop etcd-backup.timer etcd-backup-journal.timer')
await expectDone(site.run('backup now'))
const { endpoints, tls } = await clientsOf(site)
const members = endpoints.map(({ url }) => etcdApi(url, tls))
let [written, revision] = [0, 0]
try {
  const [without, during, runsS]: [number[], number[], number[]] = [[], [], []]
  for (let round = 0; round < rounds; round++) {
    without.push(quantile(await write(), 0.99))
    const runs = hosts.map(async (host, place) => {
      await sleep((place * intervalMs) / hosts.length)
      const begun = performance.now()
      await hostOutput(host, 'systemctl start etcd-backup-journal')
      runsS.push((performance.now() - begun) / 1000)
    })
    during.push(quantile(await write(), 0.99))
    await Promise.all(runs)
    console.error(
      `99th percentile without the journal ${without.at(-1)?.toFixed(1)} ms, with it ${during.at(-1)?.toFixed(1)} ms`,
    )
    await onAll('systemctl start etcd-backup-journal')
  }
  const run = await site.run(['snapshot test', '--revision', String(revision)], { timeoutMs: 600_000 })
  const replayMs = eventsOf(run, 'task-end').find(({ id }) => id === 'replay')?.durationMs
  if (run.code !== 0 || replayMs === undefined) throw new Error(eventText(run))
  const [before, after] = [median(without), median(during)]
  console.log(
    markdownTable(
      ['at 300 writes of 1 KiB a second', 'measured', 'target'],
      [
        ['longest run of the journal', `${Math.max(...runsS).toFixed(1)} s`, 'below 60 s'],
        [
          '99th percentile of writes',
          `${before.toFixed(1)} ms without, ${after.toFixed(1)} ms with it: ${(after / before).toFixed(2)}×`,
          'at most 1.2×',
        ],
        [`replay of ${written} revisions`, `${Math.round((1000 * written) / replayMs)} a second`, 'at least 2000'],
      ],
    ),
  )
} finally {
  for (const member of members) member.close()
  site.remove()
}

function onAll(command: string): Promise<unknown> {
  return Promise.all(hosts.map((host) => hostOutput(host, command)))
}

/** Writes for one interval to all members. It does not wait for answers, which would hide the writes that a stall delays. */
async function write(): Promise<number[]> {
  const begun = performance.now()
  const latencies: Promise<number>[] = []
  for (let index = 0; index < (perSecond * intervalMs) / 1000; index++) {
    const early = begun + (1000 * index) / perSecond - performance.now()
    if (early > 0) await sleep(early)
    const sent = performance.now()
    const put = members[index % members.length]!.put(
      `key/${written++ % 5000}`,
      randomBytes(128).toString('hex').repeat(4),
      60_000,
    )
    latencies.push(
      put.then((header) => {
        revision = Math.max(revision, header.revision)
        return performance.now() - sent
      }),
    )
  }
  return Promise.all(latencies)
}
