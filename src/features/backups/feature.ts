import type { Feature } from '../../session/feature.ts'
import { addBackup } from './cli.ts'
import { addSnapshot } from './snapshot/cli.ts'
import { jobFiles } from './job/files.ts'

export const backups: Feature = {
  commands: [addBackup, addSnapshot],
  operations: {
    'snapshot restore --replace': { load: async () => (await import('./restore/recorded.ts')).recordedRestoration },
  },
  files: jobFiles,
}
