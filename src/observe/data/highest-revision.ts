import { reachedHosts, type ObservedState } from '../state.ts'

/** Returns 0 if no member answers. */
export function highestRevision(observed: ObservedState): number {
  return Math.max(0, ...reachedHosts(observed).map(([, { etcd }]) => Number(etcd?.status?.revision ?? 0)))
}
