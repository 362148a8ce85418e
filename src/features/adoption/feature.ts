import { words } from '#base/suggest.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { Feature } from '#session/feature.ts'
import { addAdopt } from './cli.ts'

export const adoption: Feature = {
  commands: [addAdopt],
  operations: {
    adopt: {
      claim: hostRecordRules(
        (is) => is.object({}),
        () => words`adopt --convert`,
      ),
      load: async () => (await import('./recorded.ts')).recordedAdoption,
    },
  },
}
