import { words } from '#base/suggest.ts'
import { hostRecordRules } from '#observe/claim-rules.ts'
import type { Feature } from '#session/feature.ts'
import { addCerts } from './certs/cli.ts'
import { addRotateCerts } from './rotate/cli.ts'
import { rotationName } from './rotate/operation-name.ts'
import { addTls } from './tls-enable/cli.ts'

export const certificates: Feature = {
  commands: [addCerts, addRotateCerts, addTls],
  operations: {
    [rotationName]: {
      claim: hostRecordRules(
        (is) =>
          is.object({
            from: is.count.optional(),
            to: is.literal('imported').optional(),
            direction: is.literal(['forward', 'back']).optional(),
          }),
        ({ to, direction }) =>
          words`rotate-certs --ca ${direction === 'back' ? '--abort' : to !== undefined && words`--to ${to}`}`,
      ),
      load: async () => (await import('./rotate/recorded.ts')).recordedRotation,
    },
    'tls enable': {
      claim: hostRecordRules(
        (is) => is.object({ mode: is.literal(['mutual', 'server']) }),
        ({ mode }) => words`tls enable --mode ${mode}`,
      ),
      load: async () => (await import('./tls-enable/recorded.ts')).recordedTlsEnable,
      forEdit: async () => (await import('./tls-enable/for-edit.ts')).neededTls,
    },
  },
  status: async () => [
    (await import('./status.ts')).certificatesSection,
    (await import('./connections/status.ts')).revokedConnectionsSection,
    (await import('./peers/status.ts')).peerPortSection,
    (await import('./signer/status.ts')).signerSection,
  ],
}
