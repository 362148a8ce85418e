import type { Feature } from '../../session/feature.ts'
import { addMember } from './cli.ts'

export const members: Feature = {
  commands: [addMember],
  operations: {
    'member add': { load: async () => (await import('./recorded.ts')).recordedAddition },
    'member remove': {
      skipsLostHosts: true,
      load: async () => (await import('./recorded.ts')).recordedRemoval,
    },
    'member replace': { load: async () => (await import('./recorded.ts')).recordedReplacement },
  },
}
