import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'

import type { BackupsJson } from '#features/backups/list.ts'
import { etcdApi } from '../test/instruments/etcd-api.ts'
import { loadClients } from '../test/integration/support/cluster.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { eventsOf, eventText, expectDone } from '../test/integration/support/run-events.ts'
import { hostOutput, type NodeName } from '../test/lab/lab.ts'
import { markdownTable } from './markdown-table.ts'
import { median, quantile } from './median.ts'

/**
 * Measures the journal at 300 writes a second: `node bench/journal.ts [ROUNDS] [MISSED] [HOURS]`, with a running lab of three hosts. A round is a
 * minute without the journal and a minute with it, in which the hosts take turns as under their timers. Each run saves a minute of writes.
 * A replay follows. Then a host misses MISSED revisions, and comes back. At last, a backup is restored with the journal of HOURS at ten writes
 * a second, which are sent in minutes. A value of 0 leaves a part out.
 */
const rounds = Number(process.argv[2] ?? 3)
const missed = Number(process.argv[3] ?? 1_000_000)
const hours = Number(process.argv[4] ?? 6)
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const perSecond = 300
const intervalMs = 60_000

const site = await newCluster(hosts, { backup: { every: '90d', journal: '1m' } })
await onAll('systemctl stop etcd-backup.timer etcd-backup-journal.timer')
await expectDone(site.run('backup now'))
const { endpoints, tls } = await loadClients(site)
const members = endpoints.map(({ url }) => etcdApi(url, tls))
let written = 0
let revision = 0
try {
  const rows = [
    ...(rounds > 0 ? await usualRuns() : []),
    ...(missed > 0 ? await returningHost() : []),
    ...(hours > 0 ? await longJournal() : []),
  ]
  console.log(markdownTable(['at 300 writes of 1 KiB a second', 'measured', 'target'], rows))
} finally {
  for (const member of members) member.close()
  site.remove()
}

async function usualRuns(): Promise<string[][]> {
  const without: number[] = []
  const during: number[] = []
  const runsS: number[] = []
  for (let round = 0; round < rounds; round++) {
    without.push(quantile(await write(), 0.99))
    const runs = hosts.map(async (host, hostIndex) => {
      await sleep((hostIndex * intervalMs) / hosts.length)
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
  const before = median(without)
  const after = median(during)
  return [
    ['longest run of the journal', `${Math.max(...runsS).toFixed(1)} s`, 'below 60 s'],
    [
      '99th percentile of writes',
      `${before.toFixed(1)} ms without, ${after.toFixed(1)} ms with it: ${(after / before).toFixed(2)}×`,
      'at most 1.2×',
    ],
    [`replay of ${written} revisions`, `${Math.round((1000 * written) / replayMs)} a second`, 'at least 2000'],
  ]
}

/** Both measurements run under the real timers. The second one lasts from the boot of node3 until its new backup is saved. */
async function returningHost(): Promise<string[][]> {
  const serving = members.slice(0, 2)
  await Promise.all(hosts.slice(0, 2).map((host) => hostOutput(host, 'systemctl start etcd-backup-journal.timer')))
  await hostOutput('node3', 'systemctl stop etcd')
  const rate = await fill(serving, missed)
  // The journals finish the revisions of the flood first.
  await Promise.all(hosts.slice(0, 2).map((host) => hostOutput(host, 'systemctl start etcd-backup-journal')))
  const usual = await write(serving)
  const returning = hostOutput(
    'node3',
    `systemctl start etcd; systemctl start etcd-backup-journal.timer etcd-backup-journal; sleep 1
     while [ "$(systemctl is-active etcd-backup)" = activating ]; do sleep 1; done; ls /var/backups/etcd/*/*.db | wc -l`,
  )
  const during = await write(serving)
  while ((await Promise.race([returning, sleep(0)])) === undefined) during.push(...(await write(serving)))
  // `status` knows only the gaps after the newest backup.
  const { spans = [] } = JSON.parse((await site.run('backup list')).stdout) as BackupsJson
  const before = quantile(usual, 0.99)
  const after = quantile(during, 0.99)
  return [
    [
      `99th percentile of writes, while a host returns that has missed ${missed} revisions`,
      `${before.toFixed(1)} ms before, ${after.toFixed(1)} ms meanwhile: ${(after / before).toFixed(2)}×`,
      'at most 2×',
    ],
    ['median of these writes', `${median(usual).toFixed(1)} ms before, ${median(during).toFixed(1)} ms meanwhile`, ''],
    ['new backups on that host', String(Number(await returning) - 1), '1'],
    [
      `spans that can be restored, after ${Math.round(rate)} revisions a second`,
      spans.map(({ fromRevision, toRevision }) => `${fromRevision} to ${toRevision}`).join(', '),
      `one, beyond ${missed}`,
    ],
  ]
}

/** The times count from the start of the command, which replaces the serving cluster. */
async function longJournal(): Promise<string[][]> {
  const count = 36_000 * hours
  await expectDone(site.run('backup now'))
  await onAll('systemctl start etcd-backup-journal.timer')
  await fill(members, count)
  await onAll('systemctl stop etcd-backup-journal.timer; systemctl start etcd-backup-journal')
  const restore = site.run(['snapshot restore', '--replace', '--latest', '--yes', '--no-snapshot'], {
    timeoutMs: 1_800_000,
  })
  await expectDone(restore)
  const run = await restore
  const msOf = (event: object | undefined): number => Date.parse(event && 'time' in event ? String(event.time) : '')
  const secondsOf = (event: object | undefined): string =>
    `${((msOf(event) - msOf(run.events[0])) / 1000).toFixed(1)} s`
  const changes = eventsOf(run, 'change-end')
  const [stop, start] = ['stop and disable', 'start the member'].map((text) =>
    changes.find(({ what }) => what.startsWith(text)),
  )
  const replay = eventsOf(run, 'task-end').find(({ id }) => id === 'replay')
  const times = `replayed after ${secondsOf(replay)}, stopped after ${secondsOf(stop)}, serving after ${secondsOf(start)}`
  return [[`restore with ${count} revisions of the journal`, times, '']]
}

/** Writes small values, at most as fast as docs/journal.md allows. Returns the revisions a second. */
async function fill(through: typeof members, count: number): Promise<number> {
  const begun = performance.now()
  let sent = 0
  const writer = async (): Promise<void> => {
    while (sent < count) {
      const index = sent++
      if (index % 100_000 === 0)
        console.error(`${index} revisions after ${Math.round((performance.now() - begun) / 1000)} s`)
      const early = begun + index / 2 - performance.now()
      if (early > 0) await sleep(early)
      await through[index % through.length]!.put(`small/${index % 5000}`, 'v', 60_000).catch(() => sent--)
    }
  }
  await Promise.all(Array.from({ length: 500 }, writer))
  return (1000 * count) / (performance.now() - begun)
}

function onAll(command: string): Promise<unknown> {
  return Promise.all(hosts.map((host) => hostOutput(host, command)))
}

/** Writes for one interval. It does not wait for answers, which would hide the writes that a stall delays. */
async function write(through = members): Promise<number[]> {
  const begun = performance.now()
  const latencies: Promise<number>[] = []
  for (let index = 0; index < (perSecond * intervalMs) / 1000; index++) {
    const early = begun + (1000 * index) / perSecond - performance.now()
    if (early > 0) await sleep(early)
    const sent = performance.now()
    const put = through[index % through.length]!.put(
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
