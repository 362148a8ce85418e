import { largeSecondsTable } from './large/report.ts'
import { targetOf, type LargeRow } from './large/rows.ts'
import { aboutText, secondsTable, type Report } from './report.ts'
import { verdicts } from './targets.ts'

/** Returns docs/speed.md: the comparisons and their method. */
export function speedPage(report: Report, large: readonly LargeRow[]): string {
  const met = [...verdicts(report).map(({ isWithin }) => isWithin), ...large.map((row) => targetOf(row).isMet)]
  return `# Speed

\`npm run bench\` writes this page. [The details](../bench/README.md) show the costs, the phases, and why ${met.filter((isMet) => !isMet).length} of ${met.length} targets are missed.

## Small clusters

Seconds: median (least–most). The milliseconds are the round-trip time to each host.

${secondsTable(report.measured) ?? ''}

${aboutText(report)}

${method}

## Large databases

Seconds on the same kind of machine. \`by hand\` is [a script](../bench/peers/by-hand.sh) with etcd's tools and without checks. \`VPN\` is 20 Mbit/s with a round
trip of 50 ms. \`load\` is the machine's load average: above 2, the hosts and the controller wait for their shared cores or their shared disk.

${largeSecondsTable(large)}
`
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

A relay adds the round-trip time. All hosts share the uplink, which the kernel limits for 1000 Mbit/s.
The speed of a virtual machine varies during a run. The tools of one row take turns, so compare figures within a row.`
