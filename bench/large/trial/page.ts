import { availableParallelism, totalmem } from 'node:os'

import { markdownTable } from '../../markdown-table.ts'
import type { Step } from './step.ts'

interface About {
  gibibytes: number
  version: string
  program: string
}

export function trialPage({ gibibytes, version, program }: About, steps: readonly Step[]): string {
  const rows = steps.map(({ name, code, seconds, servesAfter, memoryMiB, blockMs, silentSeconds, load }) => [
    `\`${name}\`${code === 0 ? '' : ' (failed)'}`,
    ...[seconds, servesAfter, memoryMiB, blockMs, silentSeconds, load].map((each) => each?.toFixed(0) ?? '–'),
  ])
  const machine = `${availableParallelism()} cores and ${Math.round(totalmem() / 2 ** 30)} GiB of memory`
  return `# All work on a database of ${gibibytes} GiB

One run on ${new Date().toISOString().slice(0, 10)}, with etcd-deploy ${program} and etcd ${version}.

The hosts and the controller share ${machine}. So that the databases fit, the cluster has one member until \`member add\`, and then two.
If a database has left the cache nevertheless, a script reads it again. sshd has \`ClientAliveInterval 15\`. The database is a twelfth larger until
\`space --reclaim\`. \`member replace\` saves no snapshot first, as a third copy would not fit the memory.
During \`recover\`, the second host is frozen; its time includes the download of the copy.

${markdownTable(['command', 'seconds', 'serves after, s', 'memory, MiB', 'longest block, ms', 'longest silence, s', 'load'], rows)}

Memory and the block of the event loop are those of the controller. The silence is the longest time without a line of \`--verbose\` other than \`still running\`; a log shows progress
every ten seconds. Far above a load of 2, other programs kept the machine busy.
`
}
