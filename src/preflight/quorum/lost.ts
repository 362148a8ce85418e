import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'

/** The advice if these hosts are permanently lost, and too few members are left for a quorum. */
export function recoverAdvice(lost: readonly NodeName[]): string {
  return `if ${lost.join(' and ')} cannot be repaired, form a new cluster with the data that is left: ${suggest`recover --gone ${lost.join(',')}`}`
}
