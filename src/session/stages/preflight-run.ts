import { observeWith } from '#engine/observe.ts'
import type { Probe } from '#engine/playbook.ts'
import { refuse } from '#engine/refuse.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, withHost, type ObservedState } from '#observe/state.ts'
import { withRenamedData } from '#steps/renamed-data.ts'
import { contextOf, type Session } from '../session.ts'
import { withLocks } from '../with-locks.ts'
import { openProvider, type ProviderWishes, type EtcdProvider } from './etcd-provider.ts'
import { ownChange } from './scope.ts'
import { noInputs } from './step-inputs.ts'

/**
 * Makes the checks of a run before the command writes anything, such as a snapshot or an edit of the inventory. Reads
 * the hosts itself if `observed` is missing. `checkController` checks the binaries and secrets.
 */
export async function refuseEarly(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderWishes,
): Promise<void> {
  const { provider, found } = await checkedProvider(session, observed, change)
  // Takes all locks, to find another run before the inventory is edited, or a host that connects but cannot be read.
  const probes = (host: string): Probe[] => (reached(found, host) === undefined ? provider.probes(host) : [])
  await withLocks(session, () => Promise.resolve(), probes)
}

/** Works like `refuseEarly` but takes no locks, for a command that has found nothing to change. */
export async function refuseMismatch(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderWishes = {},
): Promise<void> {
  await checkedProvider(session, observed, change)
}

async function checkedProvider(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderWishes,
): Promise<{ provider: EtcdProvider; found: ObservedState }> {
  const provider = await openProvider(
    { ...session, on: undefined },
    { scope: ownChange, recorded: undefined, uses: noInputs, ...change },
  )
  const { probes } = provider
  const context = { ...contextOf(session), probes }
  const found =
    observed === undefined
      ? await observeWith(provider, context)
      : change.leaves === undefined
        ? observed
        : await withPeerPorts(session, observed)
  refuse(session, provider.check(found))
  await provider.prepare(found, { purpose: 'compare' })
  const { joins } = change
  const host = joins === undefined ? undefined : reached(found, joins)
  if (joins === undefined || host?.formed === undefined || host.found !== undefined) return { provider, found }
  // Some checks pass only because of the old data, which the run renames once its member is removed.
  const later = withHost(found, joins, (on) => withRenamedData(clusterOn(session.cluster, joins), on))
  refuse(
    session,
    provider.check(later).filter(({ warning }) => warning !== true),
  )
  await provider.prepare(later, { purpose: 'compare' })
  return { provider, found }
}
