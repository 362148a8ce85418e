import type { Feature } from '../../session/feature.ts'
import { addCerts } from './certs/cli.ts'
import { addRotateCerts } from './rotate/cli.ts'
import { addTls } from './tls-enable/cli.ts'
import { rotationName } from './rotate/operation-name.ts'

export const certificates: Feature = {
  commands: [addCerts, addRotateCerts, addTls],
  operations: {
    [rotationName]: {
      keepsMembers: true,
      isSuspendable: true,
      abortDoes: 'roll it back',
      load: async () => (await import('./rotate/recorded.ts')).recordedRotation,
    },
    'tls enable': {
      keepsMembers: true,
      load: async () => (await import('./tls-enable/recorded.ts')).recordedTlsEnable,
    },
  },
  status: async () => [
    (await import('./status.ts')).certificatesSection,
    (await import('./peers/status.ts')).peerPortSection,
    (await import('./signer/status.ts')).signerSection,
  ],
}
