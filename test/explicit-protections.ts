import { flags, hasFlag } from '#etcd/releases/flags.ts'
import type { Settings } from '#etcd/settings/settings.ts'

/** Settings whose names differ between 3.5 and 3.6, so that an upgrade must translate them. */
export function explicitProtections(version: string): Settings {
  return hasFlag(flags['feature-gates'], version)
    ? {
        'auto-compaction-retention': '1h',
        'watch-progress-notify-interval': '5s',
        'feature-gates': { InitialCorruptCheck: true, CompactHashCheck: true },
      }
    : {
        'auto-compaction-retention': '1h',
        'experimental-watch-progress-notify-interval': '5s',
        'experimental-initial-corrupt-check': true,
        ...(hasFlag(flags['experimental-compact-hash-check-enabled'], version) && {
          'experimental-compact-hash-check-enabled': true,
        }),
      }
}
