import type { MemberState } from '#observe/member-state.ts'
import { admit, type CommandRequest } from '#preflight/admit.ts'

/** The table in how-it-works.md: which commands run during which operation. Its cells are not padded. */
export function admittedTable(): string {
  const rows = [...Map.groupBy(requests, during)].map(
    ([operations, same]) => `| ${same.map(({ command }) => `\`${command}\``).join(', ')} | ${operations} |`,
  )
  return ['| command | also runs during |', '| --- | --- |', ...rows].join('\n')
}

export const admittedTablePattern = /^\| command +\| also runs during +\|(\n\|.*)+/m

/** node3 is lost, and node4 is the learner of the unfinished operation. */
const requests: CommandRequest[] = [
  { command: 'member replace', node: 'node3' },
  { command: 'member remove', node: 'node3' },
  { command: 'start' },
  { command: 'keys restore' },
  { command: 'member add', node: 'node5' },
  { command: 'rotate-certs --if-expiring' },
  { command: 'certs revoke' },
  { command: 'space --reclaim' },
  { command: 'upgrade' },
  { command: 'change-ip' },
  { command: 'exec --rolling' },
]

const operations = [
  'rotate-certs --ca',
  'tls enable',
  'upgrade',
  'exec --rolling',
  'change-ip',
  'adopt',
  'member add',
  'member remove',
  'member replace',
]

function during(request: CommandRequest): string {
  const does = (name: string) => admit(request, recordOf(name), stateOf).does
  const admitted = operations.filter((name) => !['refuse', 'resume'].includes(does(name)))
  if (does('snapshot restore') !== 'refuse') throw new Error(`${request.command} runs during a restore`)
  if (admitted.length < operations.length) return admitted.map((name) => `\`${name}\``).join(', ')
  return 'any operation but a restore'
}

function recordOf(name: string) {
  return {
    name,
    args: { node: 'node4', moves: [{ node: 'node1' }] },
    finish: name,
    since: '',
    controller: '',
    told: [],
  }
}

function stateOf(name: string): MemberState {
  return { kind: name === 'node3' ? 'lost' : name === 'node4' ? 'joining' : 'healthy' }
}
