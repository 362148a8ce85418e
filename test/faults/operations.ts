import type { Operation } from './operation.ts'
import { addressOperations } from './operations/addresses.ts'
import { adoptOperations } from './operations/adopt.ts'
import { authOperations } from './operations/auth.ts'
import { backupOperations } from './operations/backups.ts'
import { certificateOperations } from './operations/certificates.ts'
import { checkOperations } from './operations/check.ts'
import { journalOperations } from './operations/journal.ts'
import { keyOperations } from './operations/keys.ts'
import { maintenanceOperations } from './operations/maintenance.ts'
import { memberOperations } from './operations/members.ts'
import { recoverOperations } from './operations/recover.ts'
import { runningOperations } from './operations/running.ts'
import { stateOperations } from './operations/state.ts'
import { upgradeOperations } from './operations/upgrade.ts'

export const operations: readonly Operation[] = [
  ...runningOperations,
  ...certificateOperations,
  ...stateOperations,
  ...authOperations,
  ...addressOperations,
  ...memberOperations,
  ...maintenanceOperations,
  ...checkOperations,
  ...adoptOperations,
  ...backupOperations,
  ...keyOperations,
  ...journalOperations,
  ...recoverOperations,
  ...upgradeOperations,
]
