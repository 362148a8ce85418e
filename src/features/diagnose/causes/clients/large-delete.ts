import type { Cause } from '../../cause.ts'
import { slowEverywhere } from '../../signs/applies.ts'
import { belowText } from '../../wording.ts'

export const largeDelete: Cause = {
  finding: 'large-delete',
  explainedBy: ['disk-stall', 'disk-slow', 'compaction-pause', 'write-flood'],
  find: (facts) =>
    slowEverywhere(
      facts,
      'delete',
      (worst) => `${worst?.client ?? 'a client'} deleted many keys at once${belowText(worst?.prefix)}`,
    ),
  next: () => ['let that client delete some thousand keys at a time'],
}
