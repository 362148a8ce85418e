import type { Suggestion } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { NodeName } from '#inventory/model.ts'

/** The work of `exec --rolling` on each host. The operation record keeps it. */
export type Job = {
  /** Empty if the hosts only reboot. */
  words: readonly string[]
  sudo: boolean
  reboot: 'always' | 'if-needed' | 'never'
  /** Null for all nodes. */
  on: readonly NodeName[] | null
}

export function recordedJob({ args: { words, sudo, reboot, on } }: OperationRecord): Job {
  return {
    words: Array.isArray(words) ? words.map(String) : [],
    sudo: sudo === true,
    reboot: reboot === 'always' || reboot === 'if-needed' ? reboot : 'never',
    on: Array.isArray(on) ? on.map(String) : null,
  }
}

/** Two jobs are the same if their arguments are. */
export function argumentsOf({ words, sudo, reboot, on }: Job): Suggestion {
  return [
    'exec',
    '--rolling',
    ...{ always: ['--reboot'], 'if-needed': ['--reboot=if-needed'], never: [] }[reboot],
    ...(sudo ? ['--sudo'] : []),
    ...(on === null ? [] : ['--on', on.toSorted().join(',')]),
    ...(words.length === 0 ? [] : ['--', ...words]),
  ]
}
