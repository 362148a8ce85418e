import { markdownTable } from '../markdown-table.ts'
import { commandRows, commandText, secondsText } from './report.ts'
import type { Life } from './samples.ts'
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
]

/** Returns the section of docs/speed.md. */
export function commandsSection(lives: readonly Life[]): string {
  const [small, large, million] = (['small', 'large', 'million'] as const).map(
    (size) => new Map(commandRows(lives, size).map((row) => [row.name, row])),
  )
  const cells = (name: string, row = large?.get(name)): string[] => [
    secondsText(row?.seconds),
    secondsText(row?.baseline?.of === 'tools' ? row.baseline.seconds : undefined),
    row?.memoryMiB.toFixed(0) ?? '–',
  ]
  const rows = shown.map((name) => [commandText(name), secondsText(small?.get(name)?.seconds), ...cells(name)])
  const ofMillion = ['snapshot restore', 'snapshot test', 'keys diff', 'keys restore'].map((name) => [
    commandText(name),
    ...cells(name, million?.get(name)),
  ])
  const { members, keys, leases, users, backups } = sizes.large
  const count = (number: number): string => number.toLocaleString('en-US')
  return `## Commands on a large cluster

\`npm run bench:commands\` times every command once, with data drawn from a seed. The large cluster has ${members} members, 1 GB, ${count(keys)} keys,
${count(leases)} leases, ${count(users)} users and ${count(backups)} backups. The small one has ${count(sizes.small.keys)} keys on ${sizes.small.members}.
The \`keys\` commands handle a tenth of the keys. \`tools\` adds up what etcd's own tools or Go client need on the large cluster, such as one snapshot
and one start for each new member. \`recover\` leaves three members, whose users are then deleted. \`MiB\` is the controller's peak memory.

${markdownTable(['command', 'small', 'large', 'tools', 'MiB'], rows)}

With all of a million small keys, on three members:

${markdownTable(['command', 'seconds', 'tools', 'MiB'], ofMillion)}

`
}
