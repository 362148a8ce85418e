import { commandsTable } from './report.ts'
import type { CommandsReport } from './samples.ts'
import { sizes } from './sizes.ts'

/** The rows that a user would look up. The terminal shows all. */
const shown = [
  'status',
  'status --deep',
  'up: nothing to do',
  'restart',
  'upgrade',
  'rotate-certs',
  'member replace',
  'up: add the users',
  'up: delete the users',
  'backup list',
  'snapshot save',
  'snapshot test',
  'snapshot restore',
  'recover',
  'keys diff',
  'keys restore',
  'space --reclaim',
]

/** Returns the section of docs/speed.md. */
export function commandsSection(report: CommandsReport): string {
  const { members, keys, leases, users, backups } = sizes.large
  const count = (number: number): string => number.toLocaleString('en-US')
  return `## Commands on a large cluster

\`npm run bench:commands\` times every command once in the life of one cluster, with data drawn from the seed ${report.seed}. The large cluster has
${members} members, 1 GB, ${count(keys)} keys, ${count(leases)} leases, ${count(users)} users and ${count(backups)} backups. \`tenth\` has the same members and a tenth of the rest, and \`small\`
has ${sizes.small.members} members and ${count(sizes.small.keys)} keys. The \`keys\` commands work on a tenth of the keys. \`MiB\` is the controller's peak memory. The baseline is the
time of etcd's own tools for that work, such as one snapshot and one start for each new member, or else that of the small cluster.

${commandsTable(report, shown)}

`
}
