import type { Feature } from '../../session/feature.ts'
import { addRecover, addSnapshotRestore } from './cli.ts'
import { recoverName, replaceName, restoreName } from './operation-names.ts'

const load = async () => (await import('./restore/recorded.ts')).recordedRestoration

export const recovery: Feature = {
  commands: [addSnapshotRestore, addRecover],
  operations: {
    [restoreName]: { formsNewCluster: true, insteadOfAbort: 'end the cluster: etcd-deploy down' },
    [replaceName]: { formsNewCluster: true, load },
    [recoverName]: { formsNewCluster: true, load },
  },
}
