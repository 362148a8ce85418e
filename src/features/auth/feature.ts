import type { Feature } from '#session/feature.ts'
import { addAuth } from './cli.ts'

export const auth: Feature = {
  commands: [addAuth],
  additions: async (facts) => facts.cluster.auth && (await import('./up.ts')).prepareMembers(facts),
  status: async () => [(await import('./status/section.ts')).authSection],
}
