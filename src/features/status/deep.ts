import type { ObserveContext } from '#observe/hosts.ts'
import type { CommonOptions } from '#session/options.ts'
import type { StatusReading } from './reading.ts'

export interface StatusOptions extends CommonOptions {
  deep?: true
}

/** With `--deep`, adds the comparison of the members' data to a reading. */
export async function deepened(
  context: ObserveContext,
  { deep }: StatusOptions,
  reading: StatusReading,
): Promise<StatusReading> {
  if (deep !== true) return reading
  const { readHashes } = await import('#observe/integrity/read-hashes.ts')
  const { compareHashes } = await import('#observe/integrity/compare-hashes.ts')
  const { cluster, observed } = reading
  return { ...reading, integrity: compareHashes(await readHashes({ ...context, cluster }, observed)) }
}
