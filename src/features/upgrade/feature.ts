import type { Feature } from '../../session/feature.ts'
import { addUpgrade } from './cli.ts'

export const upgrade: Feature = {
  commands: [addUpgrade],
  operations: {
    upgrade: {
      keepsMembers: true,
      stopsMembers: true,
      load: async () => (await import('./recorded.ts')).recordedUpgrade,
    },
  },
}
