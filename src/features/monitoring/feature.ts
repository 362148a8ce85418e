import type { Feature } from '#session/feature.ts'
import { addMonitoring } from './cli.ts'

export const monitoring: Feature = {
  commands: [addMonitoring],
  status: async () => [(await import('./prometheus-key.ts')).prometheusKeySection],
}
