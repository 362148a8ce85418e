import type { Suggestion } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'

/** The work of `exec --rolling` on each host. The operation record keeps it. */
export type RollingJob = {
  /** Empty if the hosts only reboot. */
  words: readonly string[]
  sudo: boolean
  reboot: 'always' | 'if-needed' | 'never'
  /** Null for all nodes. */
  on: readonly NodeName[] | null
}

/** The canonical command line of a job. Two jobs are the same if these arguments are. */
export function argumentsOf({ words, sudo, reboot, on: selectedNodes }: RollingJob): Suggestion {
  return [
    'exec',
    '--rolling',
    ...{ always: ['--reboot'], 'if-needed': ['--reboot=if-needed'], never: [] }[reboot],
    ...(sudo ? ['--sudo'] : []),
    ...(selectedNodes === null ? [] : ['--on', selectedNodes.toSorted().join(',')]),
    ...(words.length === 0 ? [] : ['--', ...words]),
  ]
}
