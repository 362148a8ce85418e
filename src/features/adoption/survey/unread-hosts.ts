import type { NodeName } from '../../../inventory/model.ts'
import type { ObservedState } from '../../../observe/state.ts'

/** Without a reading of its host, nothing is known about a member: neither that it is converted, nor that it is missing. */
export function refuseUnread(observed: ObservedState, names: Iterable<NodeName>): void {
  for (const name of names) {
    const host = observed.hosts.get(name)
    if (host?.kind === 'unreachable') throw host.error
  }
}
