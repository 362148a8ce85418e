import type { Cluster } from '../../../src/inventory/model.ts'
import type { ObservedState } from '../../../src/observe/state.ts'
import type { DesiredState } from '../../../src/desired/state.ts'
import { desiredMembers } from '../../../src/desired/build-members.ts'
import type { Formation } from '../../../src/desired/formation.ts'

/** The desired state of these hosts, with placeholders for certificates. The binaries are already installed. */
export function desiredState(
  cluster: Cluster,
  observed: ObservedState,
  formation: Formation,
  { downloaded = true } = {},
): DesiredState {
  const members = desiredMembers({
    cluster,
    observed,
    formation,
    store: undefined,
    due: [],
    brought: downloaded ? new Map() : undefined,
  })
  return { cluster, formation, members }
}
