import { oneRelease } from '../../lab/releases/prepare.ts'
import { newestRelease, secondNewestRelease } from '../../lab/releases/versions.ts'
import type { Operation } from '../operation.ts'

export const upgradeOperations: readonly Operation[] = [
  { ...to('3.5.16', '3.5.30'), variant: 'a patch release' },
  { ...to(secondNewestRelease, newestRelease), variant: 'the next series' },
  { ...to(newestRelease, secondNewestRelease), variant: 'a downgrade' },
]

function to(from: string, release: string): Operation {
  return {
    command: 'upgrade',
    clients: 'served',
    long: true,
    resets: true,
    leavesOther: true,
    async begin(cluster) {
      await cluster.renew({ version: from })
      const binaries = { file: (await oneRelease(release)).tarball }
      cluster.site.edit({ binaries })
      return {
        args: [release, '--yes'],
        finish: ['--yes'],
        // The command has edited the inventory, so later edits must contain the new version.
        end: async () => cluster.site.edit({ version: release }),
      }
    },
  }
}
