import { suggest } from '#base/suggest.ts'
import type { Feature } from '#session/feature.ts'
import { restorationClaim } from './claim.ts'
import { addRecover, addSnapshotRestore } from './cli.ts'
import { recoverName, replaceName, restoreName } from './operation-names.ts'

const load = async () => (await import('./restore/recorded.ts')).recordedRestoration

export const recovery: Feature = {
  commands: [addSnapshotRestore, addRecover],
  operations: {
    [restoreName]: {
      claim: restorationClaim(restoreName),
      formsNewCluster: true,
      insteadOfAbort: () => `end the cluster: ${suggest`down`}`,
    },
    [replaceName]: { claim: restorationClaim(replaceName), formsNewCluster: true, load },
    [recoverName]: { claim: restorationClaim(recoverName), formsNewCluster: true, load },
  },
}
