import { createHash } from 'node:crypto'

import type { HostCluster, Node } from '#inventory/model.ts'
import { firstUnitText, firstUnitVariants } from '#migrations/first-unit.ts'

/**
 * Returns the value of DEPLOYED_UNIT, a variable in the environment of each member. It identifies the settings of the
 * inventory in the member's unit: `up` restarts the member if they have changed. The value is the checksum of the unit
 * that the first release wrote for these settings. So it is the same for all releases, and a newer text of the unit
 * restarts no member. If a new setting of the inventory changes the unit, add the setting to the checksum, but only if
 * it is set.
 */
export function deployedUnit(
  cluster: HostCluster,
  node: Node,
  { systemd, running }: { systemd: number; running: string | undefined },
): string {
  const [desired = '', ...others] = [systemd, ...firstUnitVariants].map((each) =>
    checksumOf(firstUnitText(cluster, node, each)),
  )
  // systemd may have been upgraded since the member was started.
  return running !== undefined && others.includes(running) ? running : desired
}

export function checksumOf(...texts: readonly string[]): string {
  const hash = createHash('sha256')
  for (const text of texts) hash.update(text)
  return hash.digest('hex').slice(0, 16)
}
