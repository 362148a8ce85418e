import type { Feature } from '../../session/feature.ts'
import { addRecover } from './cli.ts'
import { operationName } from './operation-name.ts'

export const recovery: Feature = {
  commands: [addRecover],
  operations: {
    [operationName]: {
      formsNewCluster: true,
      load: async () => (await import('../backups/api.ts')).recordedRestoration,
    },
  },
}
