import type { Feature } from '../../session/feature.ts'
import { addChangeIp } from './cli.ts'
import { operationName } from './operation-name.ts'

export const addresses: Feature = {
  commands: [addChangeIp],
  operations: {
    [operationName]: {
      movesHosts: true,
      load: async () => (await import('./recorded.ts')).recordedAddressChange,
    },
  },
}
