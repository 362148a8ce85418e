import type { Feature } from '../session/feature.ts'
import { addresses } from './addresses/feature.ts'
import { adoption } from './adoption/feature.ts'
import { auth } from './auth/feature.ts'
import { backups } from './backups/feature.ts'
import { certificates } from './certificates/feature.ts'
import { check } from './check/feature.ts'
import { clients } from './clients/feature.ts'
import { cluster } from './cluster/feature.ts'
import { delivery } from './delivery/feature.ts'
import { diagnose } from './diagnose/feature.ts'
import { exec } from './exec/feature.ts'
import { history } from './history/feature.ts'
import { journal } from './journal/feature.ts'
import { keys } from './keys/feature.ts'
import { maintain } from './maintain/feature.ts'
import { members } from './members/feature.ts'
import { monitoring } from './monitoring/feature.ts'
import { recovery } from './recovery/feature.ts'
import { space } from './space/feature.ts'
import { state } from './state/feature.ts'
import { status } from './status/feature.ts'
import { upgrade } from './upgrade/feature.ts'

/** The only list of the features. */
export const allFeatures: readonly Feature[] = [
  cluster,
  status,
  members,
  upgrade,
  addresses,
  certificates,
  auth,
  delivery,
  clients,
  backups,
  journal,
  recovery,
  keys,
  state,
  space,
  check,
  diagnose,
  monitoring,
  maintain,
  history,
  exec,
  adoption,
]
