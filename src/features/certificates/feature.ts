import type { Feature } from '../../session/feature.ts'
import { addCerts } from './certs/cli.ts'
import { addRotateCerts } from './rotate/cli.ts'
import { addTls } from './tls-enable/cli.ts'

export const certificates: Feature = {
  commands: [addCerts, addRotateCerts, addTls],
  operations: {
    'rotate-certs --ca': { load: async () => (await import('./rotate/recorded.ts')).recordedRotation },
    'tls enable': { load: async () => (await import('./tls-enable/recorded.ts')).recordedTlsEnable },
  },
}
