import { readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { mustRun } from '../test/lab/process.ts'
import { largeText } from './large/report.ts'
import { mergeRows, type LargeRow } from './large/rows.ts'
import { reportText, type Report } from './report.ts'
import { verdicts } from './targets.ts'

const root = resolve(import.meta.dirname, '..')

/** Adds these results to the earlier ones, and writes docs/speed.md and the JSON files. All must be committed. */
export async function publish(measured: { report?: Report; large?: readonly LargeRow[] }): Promise<void> {
  const [page, small, rows] = [
    join(root, 'docs/speed.md'),
    join(root, 'bench/result.json'),
    join(root, 'bench/large/result.json'),
  ]
  const report = measured.report ?? (JSON.parse(await readFile(small, 'utf8')) as Report)
  const large = mergeRows(JSON.parse(await readFile(rows, 'utf8')) as LargeRow[], measured.large ?? [])
  const [before, after] = (await readFile(join(root, 'bench/large/page.txt'), 'utf8')).split('TABLES\n')
  const smallParts = [method, reportText(report), ...reasonsOf(report)].join('\n\n').replaceAll(/^## /gm, '### ')
  await writeFile(page, `${before}${largeText(large)}\n${after}\n## Small clusters\n\n${smallParts}\n`)
  await writeFile(small, `${JSON.stringify(report, undefined, 2)}\n`)
  await writeFile(rows, `${JSON.stringify(large, undefined, 2)}\n`)
  await mustRun('oxfmt', [page, small, rows])
}

const method = `All tools install the same etcd on the same hosts, which are reset before each tool. The other tools are used as their experts would use them
([\`bench/peers\`](../bench/peers)): \`shell\` is a script for one fixed set of hosts, which does everything in parallel and checks nothing
(\`shell packed\` sends etcd compressed);
\`ansible\` uses forks, pipelining and no facts.

| work    | what is done                                                                                                                 |
| ------- | ---------------------------------------------------------------------------------------------------------------------------- |
| fresh   | from bare hosts to a healthy cluster with mutual TLS                                                                         |
| noop    | the same command again, with nothing to change; for \`shell\`, which cannot run twice, only an SSH login on each host            |
| status  | for \`shell\`, \`etcdctl endpoint status --cluster\` on one host                                                                 |
| rotate  | new certificates for all members, without a restart                                                                          |
| restart | one member after the other, each healthy before the next; for \`shell\` little more than the stop, start and election of etcd |

The milliseconds are the round-trip time to each host, which a relay adds. All hosts share the uplink, which the kernel limits for 1000 Mbit/s.
The speed of a virtual machine varies during a run. The tools of one row take turns, so compare figures within a row.`

function reasonsOf(report: Report): string[] {
  const missed = verdicts(report).filter(({ isWithin }) => !isWithin)
  const whys = new Set(missed.map(({ why }) => `- ${why}`))
  return whys.size === 0 ? [] : ['## Why a target was missed', [...whys].join('\n')]
}
