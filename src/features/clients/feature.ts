import type { Feature } from '#session/feature.ts'
import { addEndpoints } from './cli.ts'
import { hasDeliveries } from './delivery/has-deliveries.ts'

export const clients: Feature = {
  commands: [addEndpoints],
  status: async () => (await import('./status/sections.ts')).clientSections,
  afterRun: async (cluster) =>
    hasDeliveries(cluster) ? (await import('./delivery/deliver.ts')).deliveries : undefined,
}
