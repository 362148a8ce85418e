import type { Feature } from '#session/feature.ts'
import { addExec } from './cli.ts'
import { rollingRecordRules } from './record-rules.ts'

export const exec: Feature = {
  commands: [addExec],
  operations: {
    'exec --rolling': {
      claim: rollingRecordRules,
      load: async () => (await import('./recorded.ts')).recordedRolling,
    },
  },
}
