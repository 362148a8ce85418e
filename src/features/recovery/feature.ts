import type { Feature } from '#session/feature.ts'
import { addRecover, addSnapshotRestore } from './cli.ts'
import { recoverName, replaceName, restoreName } from './operation-names.ts'
import { restorationRecordRules } from './record-rules.ts'

const load = async () => (await import('./restore/abort.ts')).recordedRestoration
const loadRestore = async () => (await import('./on-hosts/lost-members.ts')).recordedSnapshotRestore
const loadReplace = async () => ({ ...(await load()), ...(await loadRestore()) })

export const recovery: Feature = {
  commands: [addSnapshotRestore, addRecover],
  operations: {
    [restoreName]: { claim: restorationRecordRules(restoreName), load: loadRestore },
    [replaceName]: { claim: restorationRecordRules(replaceName), load: loadReplace },
    [recoverName]: { claim: restorationRecordRules(recoverName), load },
  },
}
