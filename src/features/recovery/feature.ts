import type { Feature } from '#session/feature.ts'
import { addRecover, addSnapshotRestore } from './cli.ts'
import { recoverName, replaceName, restoreName } from './operation-names.ts'
import { restorationRecordRules } from './record-rules.ts'

const load = async () => (await import('./restore/abort.ts')).recordedRestoration

export const recovery: Feature = {
  commands: [addSnapshotRestore, addRecover],
  operations: {
    [restoreName]: { claim: restorationRecordRules(restoreName) },
    [replaceName]: { claim: restorationRecordRules(replaceName), load },
    [recoverName]: { claim: restorationRecordRules(recoverName), load },
  },
}
