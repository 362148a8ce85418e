import { pendingProtections } from '#desired/protections.ts'
import type { Protection } from '#etcd/settings/protections.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'

/** Restarts the members of an existing cluster with the protections that they lack, such as compaction. */
export const protections: FollowUp = {
  async plan(session, _, { observed }) {
    const pending = pendingIn(session, observed)
    return pending.length === 0
      ? []
      : (await import('./turn-on.ts')).planProtections(session.cluster, observed, pending)
  },
  async apply(session, options, observed) {
    const pending = pendingIn(session, observed)
    if (pending.length > 0) await (await import('./turn-on.ts')).turnOnProtections(session, options, observed, pending)
  },
}

/** All members must be compared, so a run with `--on` leaves the protections as they are. */
function pendingIn({ cluster, on }: Session, observed: ObservedState): Protection[] {
  return on === undefined ? pendingProtections(cluster, observed) : []
}
