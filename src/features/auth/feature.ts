import type { Feature } from '#session/feature.ts'
import { addAuth } from './cli.ts'

export const auth: Feature = {
  commands: [addAuth],
  insideEtcd: async (cluster) => cluster.auth && (await import('./up.ts')).usersInUp(cluster.auth),
  status: async () => [(await import('./status/section.ts')).authSection],
}
