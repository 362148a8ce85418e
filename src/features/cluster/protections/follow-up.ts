import { suggest } from '#base/suggest.ts'
import { pendingProtections } from '#desired/protections.ts'
import { protectionsText, type Protection } from '#etcd/settings/protections.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'

/** Restarts the members of an existing cluster with the protections that they lack, such as compaction. */
export const protections: FollowUp = {
  async plan(session, _, { predicted }) {
    const pending = toTurnOn(session, predicted)
    return pending.length === 0
      ? []
      : (await import('./turn-on.ts')).planProtections(session.cluster, predicted, pending)
  },
  async apply(session, options, observed) {
    const pending = toTurnOn(session, observed)
    if (pending.length > 0) await (await import('./turn-on.ts')).turnOnProtections(session, options, observed, pending)
  },
}

/**
 * The protections to turn on in this run. That needs a comparison of all members' data, so with `--on` it only warns.
 */
function toTurnOn({ cluster, on, emit }: Session, observed: ObservedState): Protection[] {
  const pending = pendingProtections(cluster, observed)
  if (on === undefined || pending.length === 0) return pending
  const message = `a run with --on does not turn on ${protectionsText(pending)}`
  emit({
    type: 'warning',
    code: 'protections-pending',
    message,
    next: [`once all members are healthy: ${suggest`up`}`],
  })
  return []
}
