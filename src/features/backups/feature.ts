import type { Feature } from '#session/feature.ts'
import { addBackup } from './cli.ts'
import { jobFiles } from './job/files.ts'
import { addSnapshot } from './snapshot/cli.ts'

export const backups: Feature = {
  commands: [addBackup, addSnapshot],
  files: jobFiles,
  insteadOfSnapshot: async (...args) => (await import('./before-change.ts')).backUpBeforeChange(...args),
  status: async () => [(await import('./status/section.ts')).backupsSection],
}
