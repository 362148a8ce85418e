import type { ObserveContext } from '#observe/hosts.ts'
import type { CommonOptions } from '#session/options.ts'
import type { StatusReading } from './reading.ts'

export interface StatusOptions extends CommonOptions {
  deep?: true
}

/** With `--deep`, adds the comparison of the members' data to a reading. */
export async function withDataComparison(
  context: ObserveContext,
  { deep }: StatusOptions,
  reading: StatusReading,
): Promise<StatusReading> {
  if (deep !== true) return reading
  const { readHashes } = await import('#observe/integrity/read-hashes.ts')
  const { integrityOf } = await import('#preflight/data/differing.ts')
  const { cluster, observed } = reading
  return { ...reading, integrity: integrityOf(await readHashes({ ...context, cluster }, observed)) }
}
