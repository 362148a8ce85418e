import type { Feature } from '../../session/feature.ts'
import { addChangeIp } from './cli.ts'

export const addresses: Feature = {
  commands: [addChangeIp],
  operations: {
    'change-ip': { load: async () => (await import('./recorded.ts')).recordedAddressChange },
  },
}
