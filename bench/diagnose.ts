import { loadavg } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

import type { DiagnosisJson } from '#features/diagnose/model.ts'
import { clients, members, put, Scene } from '../test/incidents/scene.ts'
import { program } from '../test/instruments/run-cli.ts'
import { newCluster } from '../test/integration/support/new-cluster.ts'
import { hostOutput, labHost } from '../test/lab/lab.ts'
import { mustRun } from '../test/lab/process.ts'
import { markdownTable } from './markdown-table.ts'
import { measure, type Cost } from './measure.ts'

/** Measures `diagnose` with a million log lines on each host: `node bench/diagnose.ts [ROUNDS]`, with a lab of four hosts. */
const [rounds = 3] = process.argv.slice(2).map(Number)
const limit = { seconds: 30, memoryMB: 300, rise: 0.2 }

interface Write {
  /** Nothing else runs before and after, so their difference is the noise of the machine. */
  phase: 'warm-up' | 'before' | 'during' | 'after'
  second: number
  tookMs: number
}

const [since = '', until = ''] = await writeJournal()
const site = await newCluster(members, { tls: { clients } })
const scene = new Scene(site)
try {
  const copy = `docker exec "$1" sh -c 'cd /var/log/journal/* && tar -cf - system@*' |
    docker exec -i "$2" sh -c 'cd /var/log/journal/* && tar -xf - && sync system@*'`
  for (const host of members)
    await mustRun('sh', ['-c', copy, 'sh', labHost('node4').container, labHost(host).container], { timeoutMs: 600_000 })

  const kv = await scene.kv()
  const costs: Cost[] = []
  const writes: Write[] = []
  const writingWhile = async (phase: Write['phase'], work: () => Promise<unknown>): Promise<void> => {
    const writer = new Scene(site)
    const startMs = performance.now()
    scene.atEnd(() => writer.end())
    writer.repeat({ workers: 4, pauseMs: 30 }, async (turn) => {
      const begunMs = performance.now()
      await put(kv, `/bench/${turn % 100}`, 1000).finally(() =>
        writes.push({ phase, second: Math.floor((begunMs - startMs) / 1000), tookMs: performance.now() - begunMs }),
      )
    })
    await work()
    await writer.end()
  }
  await writingWhile('warm-up', () => sleep(5000))
  for (let round = 0; round < rounds; round++) {
    await writingWhile('before', () => sleep(12_000))
    await writingWhile('during', async () => costs.push(await diagnose()))
    await writingWhile('after', () => sleep(12_000))
  }
  const of = (...phases: Write['phase'][]): Write[] => writes.filter(({ phase }) => phases.includes(phase))
  const bySecond = Map.groupBy(of('during'), ({ second }) => second)
  console.error('p99 in each second of a run:', [...bySecond.values()].map((each) => p99(each).toFixed(0)).join(' '))

  const seconds = Math.max(...costs.map((cost) => cost.seconds))
  const memoryMB = (Math.max(...costs.map((cost) => cost.memoryMiB)) * 2 ** 20) / 1e6
  const without = p99(of('before', 'after'))
  const during = p99(of('during'))
  const row = [
    `${seconds.toFixed(1)} s (limit ${limit.seconds})`,
    `${Math.max(...costs.map((cost) => cost.cpuSeconds)).toFixed(1)} s`,
    `${memoryMB.toFixed(0)} MB (limit ${limit.memoryMB})`,
    `${without.toFixed(1)} ms without, ${during.toFixed(1)} ms during (limit ${(without * (1 + limit.rise)).toFixed(1)})`,
    `${p99(of('before')).toFixed(1)} ms before, ${p99(of('after')).toFixed(1)} ms after`,
    `${loadavg()[0]}`,
  ]
  console.log(
    markdownTable(
      ['longest run', 'CPU of the controller', 'its memory', 'p99 of writes', 'its noise', 'load of the machine'],
      [row],
    ),
  )
  process.exitCode =
    seconds <= limit.seconds && memoryMB <= limit.memoryMB && during <= without * (1 + limit.rise) ? 0 : 1
} finally {
  await scene.end()
  site.remove()
}

async function diagnose(): Promise<Cost> {
  const command = [process.execPath, program, 'diagnose', '--json', '--since', since, '--until', until, '-i', site.file]
  const { cost, stdout } = await measure(
    { args: ['sh', '-c', '"$@" || [ $? = 4 ]', 'sh', ...command], env: site.env },
    site.folder,
  )
  const { hosts } = JSON.parse(stdout) as DiagnosisJson
  console.error(
    cost,
    hosts.map(({ logLines, gaps }) => [logLines, ...gaps.map(({ code }) => code)].join(' ')),
  )
  if (!hosts.every(({ gaps }) => gaps.some(({ code }) => code === 'log-sampled')))
    throw new Error('the long log was not read')
  return cost
}

/** journald needs minutes for the lines, so node4 writes them once, and keeps them for later runs. Returns their period. */
async function writeJournal(): Promise<string[]> {
  const line = String.raw`{"level":"warn","caller":"txn/util.go:93","msg":"apply request took too long","took":"150.&ms","expected-duration":"100ms","prefix":"read-only range ","request":"key:\\"/registry/pods/default/web-&\\" ","response":"range_response_count:1 size:2048"}`
  const script = `set -e
    if [ ! -e /var/tmp/period ]; then
      cat >/var/tmp/line.sed
      printf 'RateLimitBurst=0\\nStorage=persistent\\n' >>/etc/systemd/journald.conf
      systemctl restart systemd-journald
      since=$(date -u +%FT%TZ)
      systemd-run --quiet --wait --collect --unit etcd sh -c 'seq 1000000 | sed -f /var/tmp/line.sed; sleep 5'
      journalctl --rotate
      echo "$since $(date -u +%FT%TZ)" >/var/tmp/period
    fi
    cat /var/tmp/period`
  return (await hostOutput('node4', script, `s|.*|${line}|\n`)).trim().split(' ')
}

function p99(writes: readonly Write[]): number {
  return writes.map(({ tookMs }) => tookMs).toSorted((a, b) => a - b)[Math.floor(0.99 * writes.length)] ?? Number.NaN
}
