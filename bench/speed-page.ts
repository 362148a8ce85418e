import { clientTable, type ClientReport } from './clients/report.ts'
import { deletedMiB } from './clients/works.ts'
import { commandsSection } from './commands/page.ts'
import type { Life } from './commands/samples.ts'
import { largeSecondsTable } from './large/report.ts'
import type { LargeRow } from './large/rows.ts'
import { secondsTable, type Report } from './report.ts'

/** Returns docs/speed.md: the comparisons and their method. Targets, costs and phases are only for the terminal. */
export function speedPage(
  { measured, machine, versions, rounds }: Report,
  large: readonly LargeRow[],
  clients: ClientReport,
  lives: readonly Life[],
): string {
  const used = Object.entries(versions)
    .filter(([name]) => name !== 'etcd-deploy')
    .map((each) => each.join(' '))
  return `# Speed

## What clients see

Totals of ${clients.rounds === 1 ? 'one round' : `${clients.rounds} rounds`} on three members, for a client with all endpoints. The figures in brackets are those of a second client behind haproxy.

${clientTable(clients)}

Each client uses etcd's Go library, without retries of its own. It starts 100 requests a second, half of them writes, with a timeout of 5 s.
It has nine watches that require a leader, and holds an election, a lock and a key with leases of 5 s. \`upgrade\` goes to the next minor
version, and \`space --reclaim\` frees ${deletedMiB} MiB. The longest request is that among the answered ones. etcd drops the writes
that are in flight while the leadership moves, so clients must repeat a failed write.

## Method

\`npm run bench\` writes this page. All times are seconds: the median, with the least and the most. The controller and the hosts share
${machine.cores} cores (${machine.processor}) of a virtual machine whose speed varies, so compare figures only within a row.
The versions are ${used.join(', ')}.${clients.processor === machine.processor ? '' : `\nThe clients were measured on another processor: ${clients.processor}.`}

## Small clusters

The tools take turns for ${rounds} rounds on the same hosts. The milliseconds are the round trip to each host.

${secondsTable(measured) ?? ''}

Of [the other tools](../bench/peers), \`shell\` is a script that works in parallel and checks nothing, and \`shell packed\` also compresses etcd.
\`ansible\` uses forks, pipelining and no facts.

- **fresh** leads from bare hosts to a healthy cluster with mutual TLS.
- **noop** repeats that command with nothing to change; \`shell\` only logs in. **shared noop**, if measured, is the same with shared state.
- **status** is one \`etcdctl endpoint status --cluster\` for \`shell\`.
- **rotate** renews all certificates, without a restart.
- **restart** restarts one member at a time. **replace** gives one member new data from the leader's snapshot.
- With **sudo**, etcd-deploy needs a sudo password, and sends the binaries from a directory.

## Large databases

\`by hand\` is [a script](../bench/peers/by-hand.sh) with etcd's tools and without checks. The values have 8 KiB, and compress to a fifth. A restore
sends a file to bare hosts, and \`recover\` runs while two of three hosts are frozen. \`VPN\` is 20 Mbit/s with a round trip of 50 ms. A time without a
range comes from one round, and \`load\` is the machine's load average. Restores and \`recover\` count to the first write.
A killed survivor dies amid writes, so both tools must apply its log. Its files and the file of a restore are first evicted from the page cache.
Three voters count once each has accepted a write; etcd-deploy then goes on to save the first backup.

${largeSecondsTable(large)}

\`backups.ts\`, \`journal.ts\` and \`keys.ts\` in [bench/](../bench) measure those features, and \`npm run bench:trial\` a database of up to 8 GiB.

${commandsSection(lives)}## Revocation list

A new connection took 8.7 ms with an empty list, and 15.7 ms with 2,000 entries (98 kB). The fastest tenth took at most 7.8 and 12.1 ms.
\`node bench/revocation-list.ts\` opens 1,000 connections for each list, in turns, to one member with etcd 3.6.18. Each makes a full TLS handshake
and one request. The first two times are medians.
`
}
