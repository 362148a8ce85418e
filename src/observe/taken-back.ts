import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { parseJson, hostValueSchemas as is } from './parse/values.ts'
import type { ReachedHost } from './state.ts'

/** The last time that `adopt --convert` has rebuilt `pki/` from the hosts. */
export interface TakenBack {
  /** RFC 3339. */
  at: string
  by: string
}

export function readTakenBack(cluster: Cluster, hostState: ReachedHost): TakenBack | undefined {
  return parseJson(takenBack, hostState.files.get(layoutOf(cluster).takenBack)?.text ?? '')
}

const takenBack = is.object({ at: is.time, by: is.controller.catch('an administrator') })
