import type { Feature } from '#session/feature.ts'
import { addMaintain } from './cli.ts'

export const maintain: Feature = {
  commands: [addMaintain],
  status: async () => [(await import('./status.ts')).maintenanceSection],
}
