import { desiredMembers } from '#desired/build-members.ts'
import type { BootstrapState } from '#desired/formation.ts'
import type { DesiredState } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'

/** The desired state of these hosts, with placeholders for certificates. The binaries are already installed. */
export function desiredState(
  cluster: Cluster,
  observed: ObservedState,
  formation: BootstrapState,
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
