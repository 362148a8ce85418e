import type { Feature } from '../../session/feature.ts'
import { addAdopt } from './cli.ts'

export const adoption: Feature = {
  commands: [addAdopt],
  operations: {
    adopt: { load: async () => (await import('./recorded.ts')).recordedAdoption },
  },
}
