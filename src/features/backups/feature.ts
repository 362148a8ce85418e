import type { Feature } from '../../session/feature.ts'
import { addBackup } from './cli.ts'
import { addSnapshot } from './snapshot/cli.ts'
import { jobFiles } from './job/files.ts'
import { replaceName, restoreName } from './snapshot/operation-names.ts'

export const backups: Feature = {
  commands: [addBackup, addSnapshot],
  operations: {
    [restoreName]: { formsNewCluster: true, insteadOfAbort: 'end the cluster: etcd-deploy down' },
    [replaceName]: {
      formsNewCluster: true,
      load: async () => (await import('./restore/recorded.ts')).recordedRestoration,
    },
  },
  files: jobFiles,
  advice: async (session) => (await import('./stored/backup-space.ts')).checkBackupSpace(session),
  status: async () => [(await import('./status/section.ts')).backupsSection],
}
