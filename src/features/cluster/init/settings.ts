import { flags, hasFlag } from '#etcd/settings/flags.ts'
import type { Settings } from '#etcd/settings/settings.ts'

/**
 * Turns on compaction and corruption checks, because by default etcd keeps all history and never compares the data of
 * its members. The hash check runs after each compaction.
 */
export function initialSettings(version: string): Settings {
  const compaction = { 'auto-compaction-retention': '1h' } as const
  if (hasFlag(flags['feature-gates'], version))
    return { ...compaction, 'feature-gates': { InitialCorruptCheck: true, CompactHashCheck: true } }
  const second = 'experimental-compact-hash-check-enabled'
  return {
    ...compaction,
    'experimental-initial-corrupt-check': true,
    ...(hasFlag(flags[second], version) && { [second]: true }),
  }
}
