import { words } from '#base/suggest.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { Feature } from '#session/feature.ts'
import { addUpgrade } from './cli.ts'

export const upgrade: Feature = {
  commands: [addUpgrade],
  operations: {
    upgrade: {
      claim: hostRecordRules(
        (is) =>
          is.object({
            from: is.version,
            to: is.version,
            past: is.matching(/^\d{1,20}$/).optional(),
            downgrade: is.literal(['begun', 'cancelled']).optional(),
          }),
        ({ to }) => words`upgrade ${to}`,
      ),
      load: async () => (await import('./recorded.ts')).recordedUpgrade,
      forEdit: async () => (await import('./for-edit.ts')).neededUpgrade,
    },
  },
}
