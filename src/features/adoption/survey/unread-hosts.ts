import type { NodeName } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'

/** Throws if a host is unreachable, because it is then unknown whether its member is converted or missing. */
export function refuseUnread(observed: ObservedState, names: Iterable<NodeName>): void {
  for (const name of names) {
    const host = observed.hosts.get(name)
    if (host?.kind === 'unreachable') throw host.error
  }
}
