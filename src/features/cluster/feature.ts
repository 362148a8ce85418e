import type { Feature } from '#session/feature.ts'
import { addCluster } from './cli.ts'

export const cluster: Feature = {
  commands: [addCluster],
  status: async () => [
    (await import('./protections/status.ts')).turnedOffSection,
    (await import('./secret-files/protect.ts')).secretFilesSection,
  ],
}
