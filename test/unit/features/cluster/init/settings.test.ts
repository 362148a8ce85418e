import { expect, test } from 'vitest'

import { checkSettings } from '#etcd/settings/settings.ts'
import { initialSettings } from '#features/cluster/init/settings.ts'

const atStart = { 'experimental-initial-corrupt-check': 'true' }
const progress = { 'experimental-watch-progress-notify-interval': '5s' }
const gates = {
  'watch-progress-notify-interval': '5s',
  'feature-gates': 'InitialCorruptCheck=true,CompactHashCheck=true',
}

test.each([
  ['3.3.25', atStart],
  ['3.4.10', atStart],
  ['3.4.11', { ...atStart, ...progress }],
  ['3.5.4', { ...atStart, ...progress }],
  ['3.5.5', { ...atStart, ...progress, 'experimental-compact-hash-check-enabled': 'true' }],
  ['3.6.0', gates],
  ['3.7.5', gates],
])(
  'a new inventory for %s has compaction, watch progress and the corruption checks of this release',
  (version, checks) => {
    const values = { 'auto-compaction-retention': '1h', ...checks }
    expect(checkSettings(initialSettings(version), version)).toEqual({ values, problems: [], warnings: [] })
  },
)
