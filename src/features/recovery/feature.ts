import type { Feature } from '../../session/feature.ts'
import { addRecover } from './cli.ts'

export const recovery: Feature = {
  commands: [addRecover],
  operations: {
    recover: { load: async () => (await import('../backups/restore/recorded.ts')).recordedRestoration },
  },
}
