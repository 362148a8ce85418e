import type { Feature } from '../../session/feature.ts'
import { addExec } from './cli.ts'

export const exec: Feature = {
  commands: [addExec],
  operations: {
    'exec --rolling': { load: async () => (await import('./recorded.ts')).recordedRolling },
  },
}
